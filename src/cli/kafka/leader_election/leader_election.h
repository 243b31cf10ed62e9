// kafka-leader-election: lets partitions be led by their first replica again, or by any that is there.
// Kafka: org.apache.kafka.tools.LeaderElectionCommand.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_leader_election(std::span<const std::string> arguments);

}  // namespace highwater::tools
