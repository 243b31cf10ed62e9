// kafka-delegation-tokens: creates, renews, expires and describes delegation tokens.
// Kafka: org.apache.kafka.tools.DelegationTokenCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_delegation_tokens(std::span<const std::string> arguments);

}  // namespace highwater::tools
