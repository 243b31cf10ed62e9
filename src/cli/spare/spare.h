// `highwater spare`: waits until a node can be stopped without an outage.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_spare(std::span<const std::string> words);

}
