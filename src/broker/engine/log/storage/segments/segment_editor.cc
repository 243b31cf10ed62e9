#include "broker/engine/log/storage/segments/segment_editor.h"

#include <fmt/format.h>

#include <utility>

#include "broker/engine/log/storage/compaction/log_replace.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/segments/index_files.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_view.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

std::vector<Offset> SegmentEditor::contradicted() const { return extents_.contradicted(); }

void SegmentEditor::check_txn_index_with(const TxnOutcomes& whole_log) { txn_index_check_.check_with(whole_log); }

std::unique_ptr<Segment> SegmentEditor::make_segment(Offset base) const {
  auto segment = std::make_unique<Segment>(Segment::Deps{state_.shared.files, state_.shared.indexes}, state_.directory,
                                           base, state_.reactor.wall_now());
  segment->indexes_are_loaded(Segment::Eviction::never);
  return segment;
}

io::Task<bool> SegmentEditor::exchange(Rewritten fresh) {
  const Segment* old = SegmentView(state_).find(fresh.segment->base);
  if (is_busy() || fresh.version != state_.version() || old == nullptr || !SegmentView(state_).is_closed(*old))
    co_return false;
  Segment& segment = *fresh.segment;
  segment.aborted = old->aborted;
  segment.aborted_on_disk = old->aborted_on_disk;
  segment.written = segment.synced = segment.size;
  segment.on_disk = segment.sealed = true;
  segment.log.note_disk_read();

  replacer_.begin();
  const auto done = co_await swap_in(fresh);
  if (!done.has_value())
    failures_.fence(fmt::format("repairing {} failed: {}", state_.directory, io::io_error_text(done.error())));
  if (fresh.has_gaps) extents_.note_gap();
  // If this fails, the segment is only repaired once more after the next start.
  if (done.has_value()) (void)co_await extents_.save();
  replacer_.end();
  co_return done.has_value();
}

io::Task<bool> SegmentEditor::add_empty(Offset base) {
  const Segment& previous = *state_.segment_at(base);
  if (is_busy() || previous.base >= base || !SegmentView(state_).is_closed(previous)) co_return false;
  std::unique_ptr<Segment> segment = make_segment(base);
  segment->extent = Segment::Extent::unknown;
  segment->check_times_from = base;
  segment->on_disk = segment->sealed = true;
  replacer_.begin();
  auto done = co_await state_.shared.files.write_file(segment->log.path(), Slice());
  if (done.has_value()) done = co_await write_indexes(state_, *segment);
  if (done.has_value()) {
    const auto number = static_cast<std::ptrdiff_t>(state_.number_after(base));
    state_.segments.insert(state_.segments.begin() + number, std::move(segment));
    ++state_.replacements;
    ++state_.cuts;
    txn_index_check_.distrust_below(base);
  } else {
    (void)co_await state_.shared.files.file_system().remove(segment->log.path());
  }
  replacer_.end();
  co_return done.has_value();
}

// The new segment is read through its open file at once. The old file keeps its name until its readers have finished.
io::Task<io::IoStatus> SegmentEditor::swap_in(Rewritten& fresh) {
  Segment& segment = *fresh.segment;
  const PooledFile::Use held = segment.log.adopt(std::move(fresh.file));
  const Segment::Pin pin(segment);
  replacer_.exchange_segments(std::move(fresh.segment), 1);
  ++state_.cuts;  // aborts a compaction pass that has read the old file
  txn_index_check_.distrust_below(state_.limit_of(segment));

  co_await replacer_.wait_for_replaced_readers();
  replacer_.drop_replaced();
  HW_CO_TRY(co_await install_segment(state_.shared.files, fresh.path, segment.log.path()));
  // Indexes that cannot be written stay in memory.
  const auto indexed = co_await write_indexes(state_, segment);
  if (indexed.has_value()) segment.indexes_are_loaded(Segment::Eviction::allowed);
  co_return io::IoStatus{};
}

}  // namespace highwater::engine
