// Values as the HTTP API and TO_JSON_STRING write them. Unlike in the format JSON, times are ISO 8601 strings.
#pragma once

#include <string>

#include "common/foundation/json/json.h"
#include "sql/types/type.h"

namespace highwater::sql {

void append_api_json(std::string& out, const Value& value, const Type& type);
// Also reads times as numbers. A field's name is tried as written, then in upper case; an unknown one fails.
Result<Value> from_api_json(const Json& json, const Type& type);

}  // namespace highwater::sql
