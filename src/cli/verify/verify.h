// `highwater verify TOPIC`: reads every replica of each partition and compares their committed records.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_verify(std::span<const std::string> arguments);

}  // namespace highwater::tools
