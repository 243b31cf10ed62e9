// Restores the producer snapshot of the first local segment from remote storage, for the logs of one core that have
// lost it (engine/log/storage/retention/tiered_log.h). Apache Kafka goes on without it, and forgets the transactions
// that it names. Also has their unconfirmed snapshots compared with the store's.
#pragma once

#include <map>
#include <set>

#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/remote/copies/remote_segments.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class SnapshotRestorer {
 public:
  SnapshotRestorer(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, RemoteSegments& segments);

 private:
  io::Task<void> run();
  // True if the snapshot is sound now. False: try again soon.
  io::Task<Result<bool>> restore(TopicPartition id);
  io::Task<TieredLog::Snapshot> load(TopicPartition id);
  HostedPartition* find_unchecked(const TopicPartition& id) const;

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  RemoteSegments& segments_;
  std::map<TopicPartition, Instant> sound_until_;  // of the logs that were unchecked in the last round
  std::set<TopicPartition> failed_;                // in the last round; already logged
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
