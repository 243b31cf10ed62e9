// What speaks against stopping a node (docs/guide/maintenance.md#stop-restart-and-upgrade). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/health/health.h"

namespace highwater::tools {

struct SpareEvidence {
  client::health::Health health;
  std::map<std::string, client::admin::TopicDescription> topics;  // those with a replica on the node
  std::map<std::string, std::size_t> min_in_sync;                 // of each of them
  client::admin::QuorumDescription quorum;
  // The active controller's time a second earlier. It lists a voter that has stopped as current for longer than that.
  std::int64_t earlier_time = 0;
};

// Sentences without control characters.
struct Obstacles {
  std::vector<std::string> lasting;  // they remain even when all nodes are in sync
  std::vector<std::string> passing;
};

// Without `node`: against stopping any one node.
Obstacles find_obstacles(const SpareEvidence& evidence, std::optional<NodeId> node);

}  // namespace highwater::tools
