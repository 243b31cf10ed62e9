// One pass over the partitions of a CoreRead, within the limits of the fetch. It runs without a coroutine until a
// partition needs the disk. A partition whose records must come from remote storage counts as empty until they are in
// memory (remote_reader.h). Kafka: ReplicaManager.readFromLog.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <tuple>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/core_read.h"
#include "broker/machines/quota/replication_throttle.h"
#include "broker/machines/replica/read_source.h"
#include "common/io/reactor.h"

namespace highwater::engine {

// What the leader has not told that follower yet.
replica::Update pending_update(const Partition& partition, NodeId follower);

class PartitionReader {
 public:
  // The reads of records that one core has under way: their log directory, whether they are for a follower, and
  // CoreRead::reserved_at.
  using DiskReads = std::multiset<std::tuple<std::size_t, bool, Instant>>;
  struct Deps {
    io::Reactor& reactor;
    Logger logger;
    HostedPartitions& partitions;
    quota::ReplicationThrottle& throttle;
    DiskReads& disk_reads;
  };
  // Both outlive the reader. It replaces the results in `read`.
  PartitionReader(const Deps& deps, CoreRead& read);

  // True when all partitions are read. Otherwise the caller must run finish() before anything else runs on this core.
  bool advance();
  static io::Task<void> finish(PartitionReader reader);

 private:
  enum class Step : std::uint8_t { done, needs_disk, retry };
  // What the current partition needs the disk for.
  struct DiskRead {
    enum class Purpose : std::uint8_t { records, divergence, refused_log };
    Purpose purpose = Purpose::records;
    HostedPartition* hosted = nullptr;
    ReadLimits limits = {};
    replica::ReadSource source = replica::ReadSource::checked_copy;
  };
  // What earlier attempts have found out about the current partition.
  struct Attempts {
    Offset skipped_to = no_offset;  // the offset behind batches that are not returned
    bool is_divergence_checked = false;
    std::optional<DivergingEpoch> later_divergence = {};
  };

  Step read_partition();
  Step read_records(HostedPartition& hosted, ReadLimits limits);
  Step take(const Partition& partition, LogRead found, Offset upper);
  Step take_local(const Partition& partition, LogRead found, Offset upper);
  Step fail(ErrorCode error);
  Step take_from_disk(Result<LogRead, ErrorCode> found, std::uint64_t version);
  io::Task<Step> read_from_disk();
  void move_on(Step step);

  ReadPart current_part() const;
  ReadOutcome& outcome() { return read_.outcomes[next_]; }
  std::size_t allowed_bytes() const;
  DiskReads::value_type disk_read_of(const Partition& partition) const;
  bool is_disk_stalled(const Partition& partition) const;
  bool is_throttled(const Partition& partition) const;

  const Deps& deps_;
  CoreRead& read_;
  std::size_t next_ = 0;  // the current partition
  Attempts attempts_;
  DiskRead disk_;
  // The first partition with records gives its first batch whole, and later ones what fits (KIP-74).
  bool has_first_batch_ = false;
  std::size_t bytes_left_;
  std::size_t memory_left_;
};

}  // namespace highwater::engine
