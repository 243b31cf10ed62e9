// `highwater status`: prints the health of a cluster. Exits with 0 if it is healthy, 2 if degraded, 3 if critical, and
// 1 if the check could not run.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_status(std::span<const std::string> arguments);

}
