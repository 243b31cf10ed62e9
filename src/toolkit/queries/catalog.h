// The topics and brokers of a cluster, from one Metadata response.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/topics.h"
#include "common/foundation/base/ids.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

using PartitionName = admin::Partition;
using PartitionNames = admin::Partitions;

struct Catalog {
  struct Topic {
    Uuid id;
    std::map<std::int32_t, NodeId> leaders;  // by partition; no_node where nobody leads
    api::ErrorCode error = api::ErrorCode::none;
  };
  std::map<std::string, Topic> topics;
  std::map<NodeId, admin::Node> brokers;

  // no_node for what nobody leads, or what does not exist.
  NodeId leader(const PartitionName& partition) const;
};

// All topics, or just the named ones: one that does not exist has its error.
Outcome<Catalog> ask_catalog(Session& session);
Outcome<Catalog> ask_catalog(Session& session, const std::set<std::string>& topics,
                             std::string_view call = "describeTopics");
// The brokers alone.
Outcome<Catalog> ask_brokers(Session& session, std::string_view call = "listNodes");

}  // namespace highwater::tools
