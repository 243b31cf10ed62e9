// Asks partition leaders on other brokers for their high watermarks and log start offsets, which the lag of a share
// group needs. One per core. Kafka: NetworkPartitionMetadataClient.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "broker/engine/coordination/gathered_calls.h"
#include "broker/engine/replication/partition/outcomes.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class EndOffsetClient {
 public:
  // `image` is the newest of this core; `listener` is inter.broker.listener.name.
  EndOffsetClient(io::Reactor& reactor, const metadata::ImageHandle& image, NodeId self, std::string listener,
                  const link::Security& security);

  // Does not retry. NETWORK_EXCEPTION: the leader did not respond.
  io::Future<OffsetResult> latest(NodeId leader, std::string topic, std::int32_t partition) {
    return latest_.call(leader, {std::move(topic), partition});
  }
  io::Future<OffsetResult> earliest(NodeId leader, std::string topic, std::int32_t partition) {
    return earliest_.call(leader, {std::move(topic), partition});
  }
  io::Future<OffsetResult> earliest_local(NodeId leader, std::string topic, std::int32_t partition) {
    return earliest_local_.call(leader, {std::move(topic), partition});
  }

 private:
  using Query = std::pair<std::string, std::int32_t>;
  io::Task<std::vector<OffsetResult>> send(NodeId node, std::vector<Query> queries, std::int64_t timestamp);

  const metadata::ImageHandle& image_;
  std::string listener_;
  link::Peers peers_;
  GatheredCalls<Query, OffsetResult> latest_;
  GatheredCalls<Query, OffsetResult> earliest_;
  GatheredCalls<Query, OffsetResult> earliest_local_;
};

}  // namespace highwater::engine
