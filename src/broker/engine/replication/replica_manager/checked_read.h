// Reads from a replica's files and checks what was read. A read ends before a damaged batch, and one that begins at it
// fails: with KAFKA_STORAGE_ERROR, which clients retry, until it is known that no replica has a good copy, and then
// with CORRUPT_MESSAGE.
//
// So does a read at offsets that are missing, and a read_committed read of transactions whose outcome is not confirmed
// (txn_index_check.h).
//
// It serves the three sources of replica::choose_source() that are files.
#pragma once

#include "broker/engine/log/storage/segments/batch_rules.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/replica/read_source.h"

namespace highwater::engine {

class CheckedRead {
 public:
  // The caller keeps the log open (HostedPartition::users).
  CheckedRead(io::Reactor& reactor, const HostedPartitions& partitions, HostedPartition& hosted)
      : reactor_(reactor), partitions_(partitions), hosted_(hosted), partition_(*hosted.partition) {}

  // For a read that is not in the tail. `reader` is a follower, or no_node.
  replica::ReadFacts facts(const ReadLimits& limits, NodeId reader, Isolation isolation) const;
  io::Task<Result<LogRead, ErrorCode>> read(replica::ReadSource source, ReadLimits limits, Isolation isolation);

 private:
  bool may_use_run(Offset from, std::uint64_t version) const;
  std::optional<ErrorCode> refusal_at(Offset from) const;
  io::Task<std::optional<LogRead>> read_run(ReadLimits limits, Isolation isolation);
  BatchRules rules_for(const Segment& segment) const;
  io::Task<Result<LogRead, ErrorCode>> check(LogRead found, ReadLimits limits, Isolation isolation);
  io::Task<Result<LogRead, ErrorCode>> keep_confirmed_transactions(LogRead found, Offset from);
  // Returns the segment with damage that touches the offsets [from, until].
  io::Task<std::optional<Offset>> find_damage(Offset from, Offset until);
  bool has_no_good_copy(Offset segment) const;
  std::unexpected<ErrorCode> refuse(Offset segment) const;

  io::Reactor& reactor_;
  const HostedPartitions& partitions_;
  HostedPartition& hosted_;
  Partition& partition_;
};

}  // namespace highwater::engine
