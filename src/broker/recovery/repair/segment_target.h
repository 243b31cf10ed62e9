// A segment as it was when a scan or a repair began. Both read it through a descriptor of their own and do not keep the
// log open, so they delay neither shutdown nor removal. They ask after each wait whether their results still apply.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/recovery/integrity/segment_scan.h"

namespace highwater::engine {

struct SegmentTarget {
  TopicPartition id;
  std::uint64_t generation = 0;
  std::optional<std::uint64_t> version;  // nothing: the log failed to open
  std::string directory;
  std::uint64_t size = 0;
  Offset log_start = 0;
  BatchRules rules;
  bool is_last = false;
  bool is_changed = false;          // Segment::Extent::changed
  bool is_foreign = false;          // Segment::Origin::foreign
  std::uint64_t segment_bytes = 0;  // segment.bytes

  // Of a tiered log, if they are known for this segment: they identify its copies in remote storage.
  log::EpochCache remote_epochs;

  bool is_open() const { return version.has_value(); }
  std::string path() const;
  DamagedRange whole(Fault fault) const { return {0, size, rules.base, rules.limit, no_epoch, fault}; }
};

class SegmentTargets {
 public:
  SegmentTargets(io::Reactor& reactor, HostedPartitions& partitions)
      : reactor_(reactor), partitions_(partitions), files_(reactor, open_files_max) {}

  HostedPartitions& partitions() { return partitions_; }
  OpenFiles& files() { return files_; }

  // Null unless the replica is online.
  HostedPartition* find_online(const TopicPartition& id);
  // Null unless its log was refused as damaged.
  HostedPartition* find_refused(const TopicPartition& id);
  // Null if the log was closed or the segment has changed other than by appends.
  HostedPartition* find_unchanged(const SegmentTarget& target);

  SegmentTarget of_open_log(HostedPartition& hosted, const Segment& segment);
  // The segment whose damage kept the log from opening.
  io::Task<io::IoResult<SegmentTarget>> of_refused_log(HostedPartition& hosted);
  // Segment `number` of the refused log that `other` belongs to.
  io::Task<io::IoResult<SegmentTarget>> of_refused_segment(SegmentTarget other, std::vector<Offset> bases,
                                                           std::size_t number);
  // Rolls an active segment, and extends the target to what was appended meanwhile. False if the log has changed.
  io::Task<bool> close(SegmentTarget& target);

  // For a refused log this adds records that are missing below the recovery point, and omits a torn write above it.
  io::Task<io::IoResult<std::vector<DamagedRange>>> find_damage(const SegmentTarget& target, ScanObserver& observer);

 private:
  static constexpr std::size_t open_files_max = 8;

  SegmentTarget begin_target(HostedPartition& hosted);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  OpenFiles files_;
  std::uint64_t last_generation_ = 0;
};

}  // namespace highwater::engine
