// Why a connector or a query does not work, as the status routes show it (docs/dev/formats/status.md).
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater::services {

// Only the first line of `cause` is kept.
Json work_problem(std::string_view kind, std::string_view cause, std::string_view remedy);
// Of work that is paused because of its owner, whose stored OwnerGrants are `grants`. `command` is "connector" or
// "sql".
Json held_problem(std::string_view cause, const Json& grants, std::string_view command, std::string_view name);
// A name in a remedy's command, quoted for the shell if it needs that.
std::string name_in_command(std::string_view name);

}  // namespace highwater::services
