// From which replica a consumer should read: one in its own rack, when the leader is in another (KIP-392).
// Kafka: RackAwareReplicaSelector, ReplicaManager.findPreferredReadReplica.
#pragma once

#include <string_view>

#include "broker/machines/replica/brokers.h"
#include "broker/machines/replica/leader.h"
#include "common/foundation/base/ids.h"

namespace highwater::replica {

struct Reader {
  std::string_view rack;  // client.rack
  Offset offset = 0;      // that it asks for
};

// Of the in-sync followers in the reader's rack that have the offset, the one that is furthest; no_node: the leader.
NodeId preferred_replica(const Leader& leader, NodeId self, const Brokers& brokers, const Reader& reader);

}  // namespace highwater::replica
