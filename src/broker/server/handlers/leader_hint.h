// Who leads a partition now and where, for answers that send a client elsewhere (KIP-951): the client need not ask for
// metadata first.
#pragma once

#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/handlers/cluster_view.h"
#include "broker/server/network/request_context.h"
#include "common/foundation/wire/values.h"
#include "common/machines/metadata/image.h"

namespace highwater::server {

// Fills the hint of one partition, and the list of endpoints, in a Produce or Fetch response.
template <class Hint, class Endpoint>
void hint_leader(const RequestContext& context, const TopicPartition& partition, Hint& hint,
                 std::vector<Endpoint>& endpoints) {
  // The request's own image may be from before a wait that the change of leader has ended.
  const metadata::MetadataImage& newest = *context.doors.metadata->image();
  const metadata::PartitionImage* image = newest.find_partition(partition);
  if (image == nullptr) return;
  hint.leader_id = image->leader;
  hint.leader_epoch = image->leader_epoch;
  const ClusterView cluster(newest, context.listener());
  const std::optional<Node> node = cluster.alive_node(image->leader);
  if (!node) return;
  for (const Endpoint& endpoint : endpoints) {
    if (endpoint.node_id == image->leader) return;
  }
  Endpoint endpoint;
  endpoint.node_id = image->leader;
  endpoint.host = wire::Text(node->address->host);
  endpoint.port = node->address->port;
  if (node->broker->rack) endpoint.rack = wire::Text(*node->broker->rack);
  endpoints.push_back(std::move(endpoint));
}

}  // namespace highwater::server
