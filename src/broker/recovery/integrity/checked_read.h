// Reads from a replica's files and checks what was read. A read ends before a damaged batch, and one that begins at it
// fails: with KAFKA_STORAGE_ERROR, which clients retry, until it is known that no replica has a good copy, and then
// with CORRUPT_MESSAGE.
//
// So does a read at offsets that are missing, and a read_committed read of transactions whose outcome is not confirmed
// (txn_index_check.h).
//
// A large read is a run that a thread has checked (checked_run.h), unless it is of pages that this process wrote
// (log_send.cc). What remains is copied and checked on the loop: small reads, faults, and a follower's repeated fetch,
// which is what it sends after it has rejected a batch.
#pragma once

#include "broker/engine/log/storage/segments/batch_rules.h"
#include "broker/engine/replication/partition/hosted_partitions.h"

namespace highwater::engine {

// The rules for one segment of an open log.
BatchRules batch_rules_of(const HostedPartition& hosted, const Segment& segment);

// Afterwards Segment::origin tells whether the segment is the log's own. The replica may have gone by then.
io::Task<void> check_origin(HostedPartition& hosted, Offset base);

class CheckedRead {
 public:
  // The caller keeps the log open (HostedPartition::users).
  CheckedRead(io::Reactor& reactor, const HostedPartitions& partitions, HostedPartition& hosted)
      : reactor_(reactor), partitions_(partitions), hosted_(hosted), partition_(*hosted.partition) {}

  // `reader` is a follower, or no_node.
  io::Task<Result<LogRead, ErrorCode>> read(ReadLimits limits, NodeId reader, Isolation isolation);

 private:
  bool is_repeated(Offset from, NodeId reader) const;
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
