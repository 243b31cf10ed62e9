// The one decision of every recovery: what a partition consists of, given what its replicas, its backups and the bucket
// still hold (docs/dev/decisions/0028-one-recovery-plan.md). Pure. All ranges are [begin, end).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/machines/log/epochs.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/uuid.h"

namespace highwater::restore {

// Offsets that can be read from one place, usually a segment. Those that compaction has removed count as held.
struct Extent {
  Offset begin = 0;
  Offset end = 0;
  // Empty: those of its copy. A remote segment has its own, because a bucket may hold several histories.
  std::vector<log::EpochEntry> epochs = {};
};

// What one replica, one backup or the bucket holds of the partition.
struct Copy {
  std::string name;                  // for the user, such as "the backup"
  std::string cluster_id = {};       // empty if unknown
  Uuid topic_id = {};                // zero if unknown
  Offset log_start = 0;              // retention or DeleteRecords had removed what lies below
  Offset known_end = 0;              // the offsets below were given out, as a checkpoint or the saved state shows
  log::EpochCache epochs = {};       // of its newest extent and the log before it; records of old formats have none
  std::vector<Extent> extents = {};  // in any order; they may overlap
};

struct Piece {
  Offset begin = 0;
  Offset end = 0;
  std::size_t copy = 0;    // index among the copies
  std::size_t extent = 0;  // and among its extents

  bool operator==(const Piece&) const = default;
};

struct Gap {
  enum class Cause : std::uint8_t {
    lost,
    deleted,  // below the log start of some copy
    unused,   // behind the history; only records that diverge from it have these offsets
  };
  Offset begin = 0;
  Offset end = 0;
  Cause cause = Cause::lost;

  bool operator==(const Gap&) const = default;
};

// `pieces` and `gaps` each rise, and together cover [start, next_offset) exactly once.
struct HistoryPlan {
  Offset start = 0;
  Offset end = 0;               // of the last piece; `start` without pieces
  Offset next_offset = 0;       // writing continues here: no copy has or knows this offset or a later one
  Epoch last_epoch = no_epoch;  // the highest of any record in any copy; the next leader needs a higher one
  log::EpochCache epochs = {};  // of [start, end)
  std::vector<Piece> pieces = {};
  std::vector<Gap> gaps = {};
  std::vector<Piece> diverged = {};  // records that a later leader did not have; they are left out

  Offset first_held() const { return pieces.empty() ? next_offset : pieces.front().begin; }
  bool has_loss() const;
};

// The history is that of the copy with the latest leader epoch, and among those the longest. Every offset of it comes
// from the first of the `copies` that has it, at or above that copy's own log start. Fails if the copies belong to
// different clusters or topic ids. Takes O(n log n) for n extents.
Result<HistoryPlan> plan_history(std::span<const Copy> copies);

// The segment whose uploaded leader epochs are the bucket's history. `segments` is not empty.
const tiering::RemoteSegment& newest_segment(std::span<const tiering::RemoteSegment> segments);
// Extent i is segments[i]. `epochs` were uploaded with newest_segment(); fails if they contradict it. `log_start` and
// `known_end` are those of the saved state, or 0. The caller sets the name and the ids.
Result<Copy> bucket_copy(std::span<const tiering::RemoteSegment> segments, log::EpochCache epochs, Offset log_start,
                         Offset known_end);

// For --dry-run: a line for each run of offsets from one copy, each gap and each diverged run, such as "offsets 0 to
// 399 come from the backup", and last "writing continues at offset 700".
std::vector<std::string> describe(const HistoryPlan& plan, std::span<const Copy> copies);

}  // namespace highwater::restore
