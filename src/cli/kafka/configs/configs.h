// kafka-configs: shows and changes the configurations of topics, brokers, groups and clients, and the quotas and SCRAM
// credentials of users. Kafka: org.apache.kafka.tools.ConfigCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_configs(std::span<const std::string> arguments);

}  // namespace highwater::tools
