// Serves ListOffsets, DeleteRecords, OffsetForLeaderEpoch, DescribeProducers and DescribeLogDirs for one core. Kafka:
// ReplicaManager.fetchOffset, deleteRecords, lastOffsetForLeaderEpoch, activeProducerState, describeLogDirs.
#pragma once

#include <vector>

#include "engine/log_dirs/log_dirs_proxy.h"
#include "engine/partition/hosted_partitions.h"
#include "engine/partition/queries.h"
#include "foundation/base/log.h"
#include "io/reactor.h"
#include "machines/replica/pulse.h"

namespace highwater::engine {

class QueryProcessor {
 public:
  QueryProcessor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs);

  void find_offsets(std::vector<OffsetQuery> queries, Isolation isolation, Reply<std::vector<OffsetResult>> reply);
  void delete_records(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply);
  void find_epoch_ends(std::vector<EpochQuery> queries, Reply<std::vector<EpochResult>> reply);
  void describe_producers(std::vector<ProducersQuery> queries, Reply<std::vector<ProducersResult>> reply);
  std::vector<LogDescription> describe_logs() const;
  void set_probe_results(const replica::ProbeResults& results) { probe_results_ = results; }

 private:
  bool may_be_replaced(const Partition& partition) const;
  io::Task<void> find_all(std::vector<OffsetQuery> queries, Isolation isolation,
                          Reply<std::vector<OffsetResult>> reply);
  io::Task<void> wait_for_followers(DeleteQuery query, DeleteResult& result);
  io::Task<void> delete_all(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply);
  io::Task<void> describe_all(std::vector<ProducersQuery> queries, Reply<std::vector<ProducersResult>> reply);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirsProxy& log_dirs_;
  replica::ProbeResults probe_results_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
