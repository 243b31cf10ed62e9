// Names the cluster in the commands that a tool advises. Without that, they would go to the current profile's.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/json/json.h"
#include "toolkit/framework/arguments.h"

namespace highwater::tools {

// The options with which another command reaches the same brokers.
std::string connection_options(const Arguments& arguments);
// Adds those, or the options for the same service, to each command in the text.
std::string with_cluster_named(std::string_view text, const Arguments& arguments);
// The same for every member "remedy" or "notes", at any depth.
void name_cluster_in(highwater::Json& report, const Arguments& arguments);

}  // namespace highwater::tools
