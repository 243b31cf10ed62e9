// JSON that is a part of a larger file, such as one line or one cell.
#pragma once

#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater {

// As Json::parse(), but an error in the first line names only its column: the caller names the line of the file.
Result<Json> parse_json_line(std::string_view text, const Json::ParseOptions& options);

}  // namespace highwater
