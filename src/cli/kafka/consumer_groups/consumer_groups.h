// kafka-consumer-groups: lists and describes groups of consumers, resets and deletes their offsets, deletes them.
// Kafka: org.apache.kafka.tools.consumer.group.ConsumerGroupCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_consumer_groups(std::span<const std::string> arguments);

}  // namespace highwater::tools
