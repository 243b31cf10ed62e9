// Serves ListOffsets, DeleteRecords, OffsetForLeaderEpoch, DescribeProducers and DescribeLogDirs for one core. Kafka:
// ReplicaManager.fetchOffset, deleteRecords, lastOffsetForLeaderEpoch, activeProducerState, describeLogDirs.
#pragma once

#include <vector>

#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/partition/queries.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class DeferredLogs;

class QueryProcessor {
 public:
  QueryProcessor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
                 LeaderLease& lease, const DeferredLogs& deferred);

  void find_offsets(std::vector<OffsetQuery> queries, Isolation isolation, Reply<std::vector<OffsetResult>> reply);
  void delete_records(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply);
  void find_epoch_ends(std::vector<EpochQuery> queries, Reply<std::vector<EpochResult>> reply);
  void describe_producers(std::vector<ProducersQuery> queries, Reply<std::vector<ProducersResult>> reply);
  std::vector<LogDescription> describe_logs() const;

 private:
  bool needs_lease(const OffsetQuery& query) const;
  io::Task<void> find_all(std::vector<OffsetQuery> queries, Isolation isolation,
                          Reply<std::vector<OffsetResult>> reply);
  io::Task<void> wait_for_followers(DeleteQuery query, DeleteResult& result);
  io::Task<void> delete_all(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply);
  io::Task<void> describe_all(std::vector<ProducersQuery> queries, Reply<std::vector<ProducersResult>> reply);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirsProxy& log_dirs_;
  LeaderLease& lease_;
  const DeferredLogs& deferred_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
