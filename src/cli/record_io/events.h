// The lines of JSON that the verifiable tools print: when, what, and what belongs to it.
#pragma once

#include <string_view>

#include "common/foundation/base/time.h"

// nlohmann/json.hpp is for those who print.
#include <nlohmann/json_fwd.hpp>

namespace highwater::tools {

void print_event(WallTime now, std::string_view name, const nlohmann::ordered_json& fields);
void print_event(WallTime now, std::string_view name);

}  // namespace highwater::tools
