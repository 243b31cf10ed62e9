// The admin calls of kafka-reassign-partitions, in terms of its plans.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/kafka/reassign_partitions/replica_plan.h"
#include "client/admin/replicas.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

// Of brokers, or of controllers when the session talks to those.
Outcome<Racks> ask_racks(Session& session);

struct Layout {
  ReplicaPlan replicas;  // of all partitions of the topics
  std::set<std::string> missing_topics;
  std::set<NodeId> brokers;
};
Outcome<Layout> ask_layout(Session& session, const std::set<std::string>& topics);

using Move = admin::Reassignment;
// `of` empty: all there are.
Outcome<std::map<PartitionName, Move>> ask_moves(Session& session, const PartitionNames& of);
// Where partitions shall be; nothing cancels their moves. What was refused.
using Orders = admin::ReplicaTargets;
using admin::ReplicaCount;
std::map<PartitionName, Refusal> order_moves(Session& session, const Orders& orders, ReplicaCount count);

struct ReplicaPlace {
  std::optional<std::string> now;
  std::optional<std::string> later;  // where it is being moved
};
// A replica on a broker that is down has no place.
Outcome<std::map<ReplicaName, ReplicaPlace>> ask_places(Session& session, const std::set<ReplicaName>& replicas);
// The replicas that begin to move; not those which their broker does not have yet.
Outcome<std::set<ReplicaName>> order_directories(Session& session, const Directories& directories);

}  // namespace highwater::tools
