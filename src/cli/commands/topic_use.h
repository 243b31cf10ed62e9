// The map of use in the short commands.
#pragma once

#include <string>

#include "toolkit/command/target.h"
#include "toolkit/usage/survey.h"

namespace highwater::tools {

// The services that the options and variables name.
Outcome<usage::Services> services_of(const Target& target, const Arguments& arguments);
// Complete for that topic.
Outcome<usage::UseMap> survey_topic(const Target& target, const Arguments& arguments, const std::string& topic);
void print_uses(const usage::UseMap& map, const std::string& topic);

}  // namespace highwater::tools
