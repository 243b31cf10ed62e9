// A read-only view of the segments of one log. The LogStore must outlive it. A segment is valid until the next
// suspension, unless it is pinned (Segment::Pin).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

class SegmentView {
 public:
  explicit SegmentView(const LogState& state) : state_(state) {}

  // Changes whenever written bytes are cut or replaced. What was read before that may no longer be in the log.
  std::uint64_t version() const { return state_.version(); }
  std::uint64_t replacements() const { return state_.replacements; }
  // Meanwhile a segment's path may name another file.
  bool is_replacing() const { return state_.is_replacing; }

  // The segment that holds `offset`, or the first one.
  const Segment& holding(Offset offset) const { return *state_.segment_at(offset); }
  // Null if no segment begins there.
  const Segment* find(Offset base) const;
  // Null behind the last one.
  const Segment* after(Offset base) const { return state_.segment_after(base); }
  // The offsets in the segment's file are below this.
  Offset limit_of(const Segment& segment) const { return state_.limit_of(segment); }
  // Whether the segment will never be appended to again, short of a truncation.
  bool is_closed(const Segment& segment) const;
  SegmentRules index_rules() const { return state_.segment_rules(); }

  struct Span {
    Offset base = 0;
    Offset end = 0;  // the next segment's base
    std::uint64_t size_bytes = 0;
  };
  // The closed segment that holds max(offset, local start), if there is one and the log is ready.
  std::optional<Span> closed_at(Offset offset) const;
  struct Backlog {
    std::size_t closed_segments = 0;
    std::uint64_t closed_bytes = 0;
    std::uint64_t active_bytes = 0;
  };
  // Of the segments from the one that holds max(offset, local start) on. Linear in their number.
  Backlog backlog_from(Offset offset) const;

  // The first segment's base after a power cut, which brings back files whose removal is not durable yet.
  Offset files_begin() const { return std::min(state_.files_begin, state_.first_segment_base()); }
  // Segments that begin below it are complete in their files. A rollback may reopen the last of them.
  Offset sealed_end() const;
  // Below it the segments are synced, so that no record depends on the journal.
  Offset synced_end() const { return state_.commit.synced_end(); }

  std::size_t count() const { return state_.segments.size(); }
  std::uint64_t size_bytes() const;
  // Of the segment that begins there; 0 when none does.
  std::uint64_t bytes_of(Offset base) const;
  // In the files, perhaps not on the disk.
  std::uint64_t unsynced_bytes() const;
  // Appended and still only in memory.
  std::uint64_t unwritten_bytes() const;

 private:
  const LogState& state_;
};

}  // namespace highwater::engine
