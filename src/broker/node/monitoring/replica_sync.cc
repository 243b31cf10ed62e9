#include "broker/node/monitoring/replica_sync.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace highwater::node::monitoring {

Result<void> check_replicas_in_sync(const metadata::MetadataImage& image, NodeId broker) {
  const auto has_broker = [broker](const std::vector<NodeId>& ids) {
    return std::ranges::find(ids, broker) != ids.end();
  };
  std::size_t behind = 0;
  for (const auto& [id, topic] : image.topics_by_id()) {
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader == no_node || has_broker(partition.adding)) continue;
      if (has_broker(partition.replicas) && !has_broker(partition.isr)) ++behind;
    }
  }
  if (behind > 0) return failure("replicas that are not in sync: " + std::to_string(behind));
  return {};
}

}  // namespace highwater::node::monitoring
