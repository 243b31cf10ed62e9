// `highwater balance`: shows a plan that evens out the brokers or empties some, and carries it out with --execute.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_balance(std::span<const std::string> arguments);

}
