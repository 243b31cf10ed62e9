// Apache's tools require an address. As subcommands of `highwater`, they get the one that a short command would use.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace highwater::tools {

// Runs `tool` with --bootstrap-server and the profile's file added. Words that have an address stay as they are.
int run_with_address(std::string_view verb, int (*tool)(std::span<const std::string>),
                     std::span<const std::string> words);

}  // namespace highwater::tools
