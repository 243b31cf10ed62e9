// The rolls of one log (docs/dev/formats/log.md). A new segment begins in memory, and gets its file once the previous
// one is complete. That one is then sealed: its indexes, the producer snapshot at its end and the epochs become
// durable.
//
// Recovery, Apache Kafka's too, rebuilds those files only from the segment with the recovery point on. So a segment is
// sealed in the background only while every stored recovery point lies below its end; otherwise the roll waits for it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/segments/segment.h"
#include "common/io/task.h"

namespace highwater::engine {

class LogCommitter;
class LogFailures;
class SegmentExtents;

class LogRoller {
 public:
  LogRoller(LogState& state, LogCommitter& committer, SegmentExtents& extents, LogFailures& failures)
      : state_(state), committer_(committer), extents_(extents), failures_(failures) {}
  ~LogRoller();
  LogRoller(const LogRoller&) = delete;
  LogRoller& operator=(const LogRoller&) = delete;

  void seal_in_background() { claimed_point_ = 0; }
  void on_opened(Offset recovery_point);
  Offset claim_recovery_point() const;

  // Adds an empty segment at the end of the list, without a file.
  void add_segment(Offset base);
  // Before the batch is appended.
  void roll_if_due(const log::BatchFacts& facts);
  // In memory only.
  void roll(Offset base);
  io::Task<bool> roll_at(Offset offset);
  // Creates the file. The earlier segments must be complete in theirs, and no other commit under way.
  io::Task<io::IoStatus> begin_segment(Segment& segment);
  // Nothing in a new file is durable before this.
  io::Task<io::IoStatus> sync_names();

  bool has_unsealed() const { return count_unsealed() != 0; }
  bool is_sealing() const { return is_sealing_; }
  // Seals the segments whose successors have a file. False if space is short, or the log is fenced.
  io::Task<bool> seal_closed();

 private:
  std::int64_t segment_ms() const;
  std::size_t count_unsealed() const;
  Segment* next_to_seal(Offset limit = no_offset) const;
  bool may_seal_later(const Segment& next) const;
  io::Task<void> seal_later();
  io::Task<io::IoStatus> seal_below(Offset limit);
  io::Task<io::IoStatus> seal(Segment& segment);

  LogState& state_;
  LogCommitter& committer_;
  SegmentExtents& extents_;
  LogFailures& failures_;
  mutable Offset claimed_point_ = INT64_MAX;  // no stored recovery point is higher
  std::uint32_t created_files_ = 0;
  std::uint32_t named_files_ = 0;  // of those, with a durable name
  bool is_sealing_ = false;        // counted in StoreShared::sealing_logs
  bool has_task_ = false;          // seal_later()
};

}  // namespace highwater::engine
