// `highwater debug bundle`: writes one archive for a bug report, with whatever the cluster can still tell.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_debug(std::span<const std::string> arguments);

}
