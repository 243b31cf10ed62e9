// What a cluster lacks to survive the loss of one node. Pure. The plan only adds and raises, so it is empty for a
// cluster that has grown, and has the remaining steps after an interruption.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/admin/nodes.h"
#include "common/foundation/base/properties.h"
#include "common/machines/balance/planner.h"

namespace highwater::tools {

inline constexpr const char* min_in_sync_key = "min.insync.replicas";

struct GrowthGoal {
  std::size_t replicas = 3;
  std::size_t min_in_sync = 2;
  bool is_internal_only = false;
};

struct GrowthEvidence {
  struct Broker {
    std::string host;
    Properties settings;  // in effect, but without a min.insync.replicas that is set for this broker alone
  };
  balance::Cluster cluster;
  client::admin::QuorumDescription quorum;
  std::map<NodeId, Broker> brokers;                    // those that run
  std::map<std::string, std::size_t> own_min_in_sync;  // of the topics that set it
};

struct GrowthPlan {
  struct Voter {
    NodeId id = no_node;
    Uuid directory;
    std::vector<client::admin::Endpoint> endpoints;
  };
  bool makes_quorum_dynamic = false;
  std::vector<Voter> voters;
  balance::Plan copies;
  std::map<std::string, std::size_t> low_min_in_sync;  // the present values by topic; "" is the cluster's default
  std::string obstacle;                                // if not empty, why nothing can be done now
  std::vector<std::string> warnings;                   // what remains for the operator

  bool is_empty() const { return voters.empty() && copies.is_empty() && low_min_in_sync.empty(); }
};

GrowthPlan plan_growth(const GrowthEvidence& evidence, const GrowthGoal& goal);

}  // namespace highwater::tools
