// What Debezium's transforms share.
#pragma once

#include <string_view>

#include "connect/runtime/transforms/fields.h"
#include "serde/cdc/event.h"

namespace highwater::connect {

// False for tombstones, heartbeats and transaction markers.
inline bool is_change_event(const TypedValue& value) {
  return !value.value.is_null() && cdc::is_envelope_name(value.schema.name());
}

// Fails if `parent` is null or its schema lacks the field.
inline Result<TypedValue> member(const TypedValue& parent, std::string_view name) {
  const auto index = parent.schema.field_index(name);
  if (!index || parent.value.is_null()) return failure("the change event has no field " + std::string(name));
  return TypedValue{parent.schema.fields()[*index].schema, parent.value[*index]};
}

inline constexpr char needs_schema[] = "a change event needs its schema; for JSON, set schemas.enable=true";

}  // namespace highwater::connect
