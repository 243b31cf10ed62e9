// The short commands. They print tables, or JSON with --output json, and one sentence when something is wrong.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_topic(std::span<const std::string> arguments);
int run_group(std::span<const std::string> arguments);
int run_acl(std::span<const std::string> arguments);
int run_profile(std::span<const std::string> arguments);
int run_produce(std::span<const std::string> arguments);
int run_consume(std::span<const std::string> arguments);

}  // namespace highwater::tools
