#include "broker/recovery/integrity/segment_access.h"

#include <fmt/format.h>

#include <utility>

#include "broker/engine/log/storage/segments/segment_writer.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

Segment* SegmentAccess::find(Offset base) const {
  Segment* segment = store_.segment_at(base);
  return segment->base == base ? segment : nullptr;
}

bool SegmentAccess::is_closed(const Segment& segment) const {
  const Segment* next = after(segment.base);
  return segment.sealed && next != nullptr && next->on_disk;
}

void SegmentAccess::begin_closing(const Segment& segment) {
  if (!store_.ready() || after(segment.base) != nullptr || store_.end() == segment.base) return;
  store_.roller().roll(store_.end());
  store_.committer().resume();
}

std::unique_ptr<Segment> SegmentAccess::make_segment(Offset base) const {
  auto segment = std::make_unique<Segment>(Segment::Deps{store_.shared().files, store_.shared().indexes},
                                           store_.directory(), base, store_.reactor().wall_now());
  segment->indexes_are_loaded(Segment::Eviction::never);
  return segment;
}

io::Task<bool> SegmentAccess::exchange(Rewritten fresh) {
  const Segment* old = find(fresh.segment->base);
  if (is_busy() || fresh.version != version() || old == nullptr || !is_closed(*old)) co_return false;
  Segment& segment = *fresh.segment;
  segment.aborted = old->aborted;
  segment.aborted_on_disk = old->aborted_on_disk;
  segment.written = segment.synced = segment.size;
  segment.on_disk = segment.sealed = true;
  segment.log.note_disk_read();

  store_.replacer().begin();
  const auto done = co_await swap_in(fresh);
  if (!done.has_value())
    store_.fence(fmt::format("repairing {} failed: {}", store_.directory(), io::io_error_text(done.error())));
  if (fresh.has_gaps) store_.extents().note_gap();
  // If this fails, the segment is only repaired once more after the next start.
  if (done.has_value()) (void)co_await store_.extents().save();
  store_.replacer().end();
  co_return done.has_value();
}

io::Task<bool> SegmentAccess::add_empty(Offset base) {
  const Segment& previous = holding(base);
  if (is_busy() || previous.base >= base || !is_closed(previous)) co_return false;
  std::unique_ptr<Segment> segment = make_segment(base);
  segment->extent = Segment::Extent::unknown;
  segment->check_times_from = base;
  segment->on_disk = segment->sealed = true;
  store_.replacer().begin();
  auto done = co_await store_.shared().files.write_file(segment->log.path(), Slice());
  if (done.has_value()) done = co_await store_.write_indexes(*segment);
  if (done.has_value()) {
    const auto number = static_cast<std::ptrdiff_t>(store_.number_after(base));
    store_.segments().insert(store_.segments().begin() + number, std::move(segment));
    store_.replacer().note_insertion();
    store_.note_cut();
    store_.txn_index_check().distrust_below(base);
  } else {
    (void)co_await store_.shared().files.file_system().remove(segment->log.path());
  }
  store_.replacer().end();
  co_return done.has_value();
}

// The new segment is read through its open file at once. The old file keeps its name until its readers have finished.
io::Task<io::IoStatus> SegmentAccess::swap_in(Rewritten& fresh) {
  Segment& segment = *fresh.segment;
  const PooledFile::Use held = segment.log.adopt(std::move(fresh.file));
  const Segment::Pin pin(segment);
  store_.replacer().exchange_segments(std::move(fresh.segment), 1);
  store_.note_cut();  // aborts a compaction pass that has read the old file
  store_.txn_index_check().distrust_below(limit_of(segment));

  co_await store_.replacer().wait_for_replaced_readers();
  store_.replacer().drop_replaced();
  HW_CO_TRY(co_await install_segment(store_.shared().files, fresh.path, segment.log.path()));
  // Indexes that cannot be written stay in memory.
  const auto indexed = co_await store_.write_indexes(segment);
  if (indexed.has_value()) segment.indexes_are_loaded(Segment::Eviction::allowed);
  co_return io::IoStatus{};
}

}  // namespace highwater::engine
