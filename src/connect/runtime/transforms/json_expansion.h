// A JSON object or array as a value with a schema that is derived from it, as in Debezium's outbox router. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "connect/api/record.h"

namespace highwater::connect {

enum class JsonNulls : std::uint8_t { keep, omit, as_bytes };

// Objects become structs, named `name` and then by their path. Every type is optional. A member that is null or an
// array without other values is untyped (serde/plain/untyped_field.h), unless `nulls` omits it or makes it bytes. Fails
// for an array of several types, an integer beyond 64 bits, and a result of more than a million values.
Result<TypedValue> expand_json(std::string_view text, const std::string& name, JsonNulls nulls);

}  // namespace highwater::connect
