// A field of a JSON document whose type cannot be told from its value: null, or an array without other values.
#pragma once

#include <highwater/serde/schema.h>

#include <string_view>

namespace highwater::serde {

// JSON text has such a field, but no exported schema does, since a guessed type would conflict with a later record's.
inline constexpr std::string_view untyped_parameter = "highwater.untyped";

inline bool is_untyped(const Field& field) { return field.schema.parameter(untyped_parameter).has_value(); }

}  // namespace highwater::serde
