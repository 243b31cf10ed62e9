// kafka-streams-groups: lists, describes and deletes streams groups; resets and deletes their offsets.
// Kafka: org.apache.kafka.tools.streams.StreamsGroupCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_streams_groups(std::span<const std::string> arguments);

}  // namespace highwater::tools
