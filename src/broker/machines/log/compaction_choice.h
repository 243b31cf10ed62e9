// Which part of a log compaction would take, whether that is due, and which segments become one. Rules of
// LogCleanerManager.cleanableOffsets and grabFilthiestCompactedLog, LogToClean, Cleaner.groupSegmentsBySize.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::log {

struct CompactionRules {
  double min_dirty_ratio = 0.5;         // min.cleanable.dirty.ratio
  std::int64_t min_lag_ms = 0;          // min.compaction.lag.ms
  std::int64_t max_lag_ms = INT64_MAX;  // max.compaction.lag.ms
};

// One that nothing is appended to any more. Timestamps are asked for only where a rule needs them.
struct ClosedSegment {
  Offset base = 0;
  std::uint64_t size_bytes = 0;
  std::int64_t newest_ms = -1;  // largest timestamp, for min_lag_ms
  std::int64_t first_ms = -1;   // of the first batch, for max_lag_ms
};

struct CompactableLog {
  Offset start = 0;
  Offset end = 0;
  Offset closed_end = 0;  // where the first segment begins that is not closed
  // What lies below it is decided, for replicas, transactions and this disk: nothing else may take a record's place.
  Offset settled_end = 0;
  std::optional<Offset> cleaned_to;       // what the last pass reached
  std::span<const ClosedSegment> closed;  // oldest first
};

struct DirtyPart {
  Offset begin = 0;
  Offset end = 0;  // base of the first segment that stays as it is
  std::uint64_t clean_bytes = 0;
  std::uint64_t dirty_bytes = 0;
  bool is_overdue = false;  // max_lag_ms has passed

  double ratio() const {
    const std::uint64_t all = clean_bytes + dirty_bytes;
    return all == 0 ? 0 : static_cast<double>(dirty_bytes) / static_cast<double>(all);
  }
  bool is_due(const CompactionRules& rules) const {
    return dirty_bytes > 0 && (is_overdue || ratio() > rules.min_dirty_ratio);
  }
};

DirtyPart find_dirty(const CompactableLog& log, const CompactionRules& rules, WallTime now);

// By what factor, from 1 to 32, a pass may exceed the usual share of a busy disk. It grows with the bytes that wait for
// compaction, until the pass is faster than the producers.
double compaction_urgency(std::uint64_t clean_bytes, std::uint64_t dirty_bytes);

// How many of the segments become one, group after group. `bytes_max` is what a segment may hold; `end` is where the
// segment behind them begins.
std::vector<std::size_t> group_segments(std::span<const ClosedSegment> segments, Offset end, std::uint64_t bytes_max);

}  // namespace highwater::log
