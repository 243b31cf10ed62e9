// Admin calls that find out whether partitions, brokers and the metadata quorum work. They write nothing.
#pragma once

#include <span>

#include "client/admin/nodes.h"

namespace highwater::client::admin {

using PartitionErrors = std::map<Partition, api::ErrorCode>;

// Asks `leader` for the end offsets, as a consumer would, and returns the partitions that it refuses. Those are not
// retried. Partitions of one topic should be adjacent.
io::Task<Result<PartitionErrors>> probe_leader(Client client, NodeId leader, std::span<const Partition> partitions);

// The same request for its offsets. Leaves out the partitions that are refused.
enum class EndKind : std::int8_t { high_watermark = 0, last_stable = 1 };  // the isolation levels on the wire
io::Task<Result<std::map<Partition, Offset>>> probe_ends(Client client, NodeId leader,
                                                         std::span<const Partition> partitions, EndKind kind);

// Whether the active controller has dropped records for lack of space, and has committed none since. Only Highwater's
// controller reports that; Apache's stops instead.
io::Task<Result<bool>> is_quorum_out_of_space(Client client);

// What one node says about its cluster and itself. Apache Kafka and Highwater up to 1.3.0 tell only the first.
struct NodeReport {
  ClusterDescription cluster;  // with the fenced brokers, from Kafka 4.0 on
  NodeId id = no_node;
  // These need DESCRIBE on the cluster, and are empty without it; see docs/dev/formats/wire.md.
  std::string release = {};
  Uuid directory = {};
  std::vector<std::string> other_listeners = {};
  std::vector<std::string> other_quorums = {};
  std::vector<std::string> other_clusters = {};
};
// Asks whoever listens at the address of `node`; no_node is any.
io::Task<Result<NodeReport>> describe_node(Client client, NodeId node);

// The listeners of `broker` that use their previous TLS stores, because they have refused the present ones. Apache
// Kafka and Highwater 1.0.0 report none.
io::Task<Result<std::vector<std::string>>> list_refused_stores(Client client, NodeId broker);

}  // namespace highwater::client::admin
