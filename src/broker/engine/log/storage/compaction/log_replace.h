// One segment takes the place of several, by the steps of segment_writer.h.
//
// In memory the new segment serves from the moment when a start would finish the exchange. It is read through the file
// that is open already, whatever its name is; the old files keep theirs until nobody reads them any more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/engine/log/storage/retention/retired_segments.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/machines/log/compaction_choice.h"

namespace highwater::engine {

class SegmentReplacer {
 public:
  struct Deps {
    LogState& state;
    RetiredSegments& retired;
    TimeLookup& times;
    SegmentExtents& extents;
    LogFailures& failures;
  };
  explicit SegmentReplacer(Deps deps)
      : state_(deps.state),
        retired_(deps.retired),
        times_(deps.times),
        extents_(deps.extents),
        failures_(deps.failures) {}

  struct Closed {
    std::vector<log::ClosedSegment> segments;
    Offset end = 0;
  };
  io::Task<std::optional<Closed>> find_closed(log::CompactionRules rules, Offset from);

  struct Replacement {
    std::vector<Offset> old;           // bases of those that go, the first one is that of the new segment
    std::unique_ptr<Segment> segment;  // with all its indexes; nobody has it yet
    std::unique_ptr<io::File> file;    // its .log; it and the indexes are durable under names that end in .cleaned
    Offset covered_end = 0;            // one past its last batch, or its base
    std::uint64_t cuts = 0;            // LogState::cuts before the old ones were read
  };
  io::Task<bool> replace_segments(Replacement fresh);
  io::Task<void> remove_cleaned(Offset base);

  // The single steps, for repairs. Only one replacement runs at a time; truncation and closing wait for its end.
  void begin();
  // Takes `count` segments from the base of `fresh` on out of the log.
  void exchange_segments(std::unique_ptr<Segment> fresh, std::size_t count);
  io::Task<void> wait_for_replaced_readers();
  void drop_replaced() { replaced_.clear(); }
  void end();

 private:
  bool may_replace(const Replacement& fresh) const;
  io::Task<io::IoStatus> swap_in(Replacement& fresh);
  io::Task<io::IoStatus> rename_old(Offset covered_end);

  LogState& state_;
  RetiredSegments& retired_;
  TimeLookup& times_;
  SegmentExtents& extents_;
  LogFailures& failures_;
  std::vector<std::unique_ptr<Segment>> replaced_;  // out of the log, but their files still have their names
};

}  // namespace highwater::engine
