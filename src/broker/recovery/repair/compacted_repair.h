// Repairs a compacted log when its peers no longer have the damaged batches as this replica had them.
//
// Compaction removes a tombstone or a transaction marker once the earlier records that it refers to are gone, and each
// replica does so at its own time. A log that mixes segments of two replicas can therefore lack the tombstone and still
// have the record. So everything that either may have compacted is copied from one peer. All new files are written
// before the first is installed, and the damaged segment is installed last: after a crash the repair begins again.
#pragma once

#include <memory>
#include <vector>

#include "broker/recovery/repair/segment_repair.h"

namespace highwater::engine {

class ReplicaManager;

class CompactedRepair {
 public:
  CompactedRepair(io::Reactor& reactor, ReplicaManager& host, SegmentTargets& targets, PeerReader& peers,
                  SegmentTarget damaged)
      : reactor_(reactor), host_(host), targets_(targets), peers_(peers), damaged_(std::move(damaged)) {}

  // `last` is the segment's last damaged range. Tries the sources in turn.
  io::Task<RepairResult> run(DamagedRange last, std::vector<PeerReader::Peer> sources);

 private:
  struct Part {
    SegmentTarget target;
    DamagedRange range;
  };
  using Repairs = std::vector<std::unique_ptr<SegmentRepair>>;

  io::Task<bool> plan_open_log();
  io::Task<bool> plan_refused_log(DamagedRange last);
  io::Task<RepairResult> copy_from(PeerReader::Peer source, Repairs& repairs);
  io::Task<bool> mark_as_dirty();
  // Null if the log was closed.
  Integrity* find_integrity();

  io::Reactor& reactor_;
  ReplicaManager& host_;
  SegmentTargets& targets_;
  PeerReader& peers_;
  SegmentTarget damaged_;
  std::vector<Part> parts_;  // by offset
};

}  // namespace highwater::engine
