// Writes the markers of transactions into the partitions that they have, on whichever node these are led. One per core.
// Kafka: KafkaApis.handleWriteTxnMarkersRequest, TransactionMarkerChannelManager.
#pragma once

#include <string>
#include <vector>

#include "broker/engine/coordination/txn_peers.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class CoordinationHost;

class Markers {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    NodeId node_id;
    PartitionRouter& partitions;
    std::vector<CoordinationHost*> hosts;  // by core
    const metadata::ImageHandle& image;
    TxnPeers& peers;
    Logger logger;
  };
  explicit Markers(Deps deps) : deps_(std::move(deps)) {}

  // Into partitions that this node leads. Errors i belong to task i; ready when all is committed or refused.
  // NETWORK_EXCEPTION: the marker may have come late, and its sender has to bring it over another connection.
  io::Task<std::vector<PartitionErrors>> write_here(std::vector<MarkerTask> tasks);
  // Gives the partitions for which it has to be tried again. One that is gone needs no marker.
  io::Task<txn::Partitions> write_everywhere(MarkerTask task);

 private:
  io::Task<PartitionErrors> write_one_here(MarkerTask task);
  io::Future<api::ErrorCode> end_offsets(const TopicPartition& partition, CoreIndex core, const Marker& marker);

  void note_late_ones(const std::vector<MarkerTask>& tasks, const std::vector<PartitionErrors>& errors);

  Deps deps_;
  std::uint64_t late_markers_ = 0;  // since the start
};

}  // namespace highwater::engine
