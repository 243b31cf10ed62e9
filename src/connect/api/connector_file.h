// A file that describes a connector: properties, a flat JSON object, or the JSON body of POST /connectors.
// JSON may have comments: from # or // to the end of the line, and between /* and */.
#pragma once

#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater::connect {

// Returns the body of POST /connectors. The name is null if the file has none.
Result<Json> parse_connector_file(std::string_view bytes);

}  // namespace highwater::connect
