// `highwater acl explain --user NAME`: all that a user may do and owns.
#pragma once

#include "client/rights/explanation.h"
#include "toolkit/command/target.h"

namespace highwater::tools {

Outcome<void> show_user(const Target& target, const Arguments& arguments, const client::rights::Question& question);

}  // namespace highwater::tools
