// The short verbs: `highwater topic`, `group`, `acl`, `produce` and `consume`. For people, who get tables, a sentence
// when something is wrong, and localhost:9092 when they name no server; for programs --output json.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_topic(std::span<const std::string> arguments);
int run_group(std::span<const std::string> arguments);
int run_acl(std::span<const std::string> arguments);
int run_produce(std::span<const std::string> arguments);
int run_consume(std::span<const std::string> arguments);

}  // namespace highwater::tools
