// `highwater top`: the busiest clients and what stands out. It refreshes on a terminal, and prints once elsewhere.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_top(std::span<const std::string> arguments);

}
