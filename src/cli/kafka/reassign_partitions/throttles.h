// Limits that keep moves of replicas from taking all the bandwidth: configurations of topics and brokers.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cli/kafka/reassign_partitions/moves.h"

namespace highwater::tools {

// `now` are the moves that are under way, `layout` where the partitions lie.
Outcome<void> limit_moves(Session& session, const std::map<PartitionName, Move>& now, const ReplicaPlan& wanted,
                          const ReplicaPlan& layout, std::int64_t bytes_per_second);
Outcome<void> limit_directories(Session& session, const Directories& directories, std::int64_t bytes_per_second);
// Of all brokers and these topics.
Outcome<void> clear_limits(Session& session, const PlanFile& file);

}  // namespace highwater::tools
