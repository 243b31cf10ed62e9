// kafka-groups: lists groups of every kind. Kafka: org.apache.kafka.tools.GroupsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_groups(std::span<const std::string> arguments);

}  // namespace highwater::tools
