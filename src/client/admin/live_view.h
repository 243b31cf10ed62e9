// Admin calls for views that refresh while somebody watches. None waits long for a silent broker.
#pragma once

#include <map>
#include <optional>

#include "client/admin/offsets.h"
#include "client/admin/topics.h"

namespace highwater::client::admin {

// With the fenced brokers, if the cluster can list them.
io::Task<Result<ClusterDescription>> view_cluster(Client client);
// As fetch_metadata().
io::Task<Result<Metadata>> view_metadata(Client client, std::optional<TopicNames> topics);

struct OffsetView {
  std::map<Partition, Offset> log_starts;
  std::map<Partition, Offset> high_watermarks;
  LogEnds log_ends;
};
// `replicas` has the partitions of each broker. Omits what a broker does not report within a second.
io::Task<OffsetView> view_offsets(Client client, std::map<NodeId, Partitions> replicas);

}  // namespace highwater::client::admin
