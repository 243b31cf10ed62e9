// Reads one partition's history from its copies, as restore::plan_history() assigns the offsets to them. What turns out
// to be damaged is taken out of its copy, so that the next plan takes it from another one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/machines/restore/history_plan.h"
#include "broker/recovery/integrity/segment_scan.h"
#include "cli/restore/batch_records.h"
#include "cli/tiered/segment_content.h"
#include "common/foundation/base/result.h"

namespace highwater::tools::topic_restore {

using tiered::SegmentContent;

enum class Compaction : std::uint8_t { none, possible };

struct StoredSegment {
  std::string name;  // of its file or object
  Offset base = 0;
  Offset end = 0;
  std::uint64_t bytes = 0;
  std::unique_ptr<SegmentContent> content;
};

class PartitionHistory {
 public:
  explicit PartitionHistory(Compaction compaction) : is_compacted_(compaction == Compaction::possible) {}

  // Segment i holds extent i. Earlier copies are preferred.
  void add(restore::Copy copy, std::vector<StoredSegment> segments);
  // Once the copies are added.
  Result<void> make_plan();
  // The offsets below `end` were given out. That counts only if the end of the history is known to be lost.
  Result<void> extend_lost_end(Offset end);

  // Passes the sound batches that end at or above `from`, in order. False if there was damage: then only a part was
  // passed, and the plan has changed.
  using OnBatch = std::function<Result<bool>(const records::RawBatch&)>;  // false ends the reading
  using OnGap = std::function<void(Interruption)>;                        // where transaction markers may be missing
  Result<bool> read(Offset from, const OnBatch& on_batch, const OnGap& on_gap);

  // Two clusters that began from one copy have the same ids and leader epochs. So this compares the last batch that
  // two copies share, for each pair from which the plan takes records, and fails if it differs.
  Result<void> compare_copies() const;

  const restore::HistoryPlan& plan() const { return plan_; }
  const std::vector<restore::Copy>& copies() const { return copies_; }
  const std::vector<std::string>& damage() const { return damage_; }  // the first few
  // The names of the segments that were read although they may have wrong offsets.
  const std::vector<std::string>& doubtful_segments() const { return doubtful_segments_; }

 private:
  struct Source {
    StoredSegment segment;
    std::set<std::uint64_t> misplaced = {};                        // positions of batches with a wrong base offset
    std::optional<std::vector<engine::DamagedRange>> damage = {};  // once its framing was found broken
    bool are_offsets_checked = false;
  };
  struct Hole {
    restore::Piece offsets;
    bool is_damage = true;  // otherwise `accept-loss` has given them up
  };
  class PieceReading;

  bool is_held_elsewhere(std::size_t copy, Offset begin, Offset end) const;
  void remove(const Hole& hole);

  bool is_compacted_;
  std::vector<restore::Copy> copies_;
  std::vector<Source> sources_;
  std::vector<std::vector<std::size_t>> source_of_;  // by copy and extent
  restore::HistoryPlan plan_;
  std::vector<std::string> damage_;
  std::vector<std::string> doubtful_segments_;
};

}  // namespace highwater::tools::topic_restore
