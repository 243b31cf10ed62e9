// kafka-reassign-partitions: moves replicas to other brokers and directories, and tells how far the moves are. Kafka:
// org.apache.kafka.tools.reassign.ReassignPartitionsCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_reassign_partitions(std::span<const std::string> arguments);

}  // namespace highwater::tools
