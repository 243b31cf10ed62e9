// Equality of JSON values as JSON Schema defines it.
#pragma once

#include <string>

#include "common/foundation/json/json.h"

namespace highwater::serde::json_schema {

// Equal for equal values: 1.0 is 1, and the order of members does not count.
std::string value_key(const Json& value);

}  // namespace highwater::serde::json_schema
