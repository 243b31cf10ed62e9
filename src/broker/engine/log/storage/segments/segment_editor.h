// The changes that a repair makes to the closed segments of an open log. LogStore::editor() returns it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

class LogFailures;
class SegmentExtents;
class SegmentReplacer;
class TxnIndexCheck;
class TxnOutcomes;

class SegmentEditor {
 public:
  struct Deps {
    LogState& state;
    SegmentReplacer& replacer;
    SegmentExtents& extents;
    TxnIndexCheck& txn_index_check;
    LogFailures& failures;
  };
  explicit SegmentEditor(Deps deps)
      : state_(deps.state),
        replacer_(deps.replacer),
        extents_(deps.extents),
        txn_index_check_(deps.txn_index_check),
        failures_(deps.failures) {}
  SegmentEditor(const SegmentEditor&) = delete;
  SegmentEditor& operator=(const SegmentEditor&) = delete;

  // The base offsets of the segments that differ from their recorded extents (segment_extents.h).
  std::vector<Offset> contradicted() const;
  // For the scrubber, which has read all batches anyway. See TxnIndexCheck::check_with().
  void check_txn_index_with(const TxnOutcomes& whole_log);

  // An empty segment that belongs to no log yet.
  std::unique_ptr<Segment> make_segment(Offset base) const;
  struct Rewritten {
    std::unique_ptr<Segment> segment;  // with its offset and time index
    std::unique_ptr<io::File> file;    // synced
    std::string path;
    std::uint64_t version = 0;  // when the old file was read
    bool has_gaps = false;      // that no replica can fill
  };
  // Puts a file in the place of the closed segment with the same base. False if the log has changed or is busy.
  io::Task<bool> exchange(Rewritten fresh);
  // Adds a closed segment without batches in a gap, to be repaired. False if the log is busy or the disk fails.
  io::Task<bool> add_empty(Offset base);

 private:
  bool is_busy() const { return !state_.ready() || state_.is_replacing || state_.is_removing; }
  io::Task<io::IoStatus> swap_in(Rewritten& fresh);

  LogState& state_;
  SegmentReplacer& replacer_;
  SegmentExtents& extents_;
  TxnIndexCheck& txn_index_check_;
  LogFailures& failures_;
};

}  // namespace highwater::engine
