// Restores the epochs of remote records for the logs of one core that have lost them (LogStore::lacks_remote_epochs).
// Apache Kafka deletes the remote segments of such a log.
#pragma once

#include <set>
#include <vector>

#include "broker/engine/remote/copies/remote_segments.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class EpochRestorer {
 public:
  EpochRestorer(Cores& cores, CoreIndex self, Logger logger, ReplicaManager& host, RemoteSegments& segments);

 private:
  io::Task<void> run();
  io::Task<Result<void>> restore(TopicPartition id);
  HostedPartition* find_lacking(const TopicPartition& id);
  io::Future<std::vector<DeleteResult>> start_at(const Partition& leader, Offset start);

  Cores& cores_;
  CoreIndex self_;
  io::Reactor& reactor_;
  Logger logger_;
  ReplicaManager& host_;
  RemoteSegments& segments_;
  std::set<TopicPartition> failed_;  // in the last round; already logged
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
