// Turns a schema file and the options of `highwater schema` into a request body.
#pragma once

#include <string>

#include "common/foundation/json/json.h"
#include "toolkit/framework/arguments.h"

namespace highwater::registry {

// The path "-" is standard input. Without --type, the file's name and content decide.
Result<Json> read_schema_file(const std::string& path, const tools::Arguments& arguments);

}  // namespace highwater::registry
