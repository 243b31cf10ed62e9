#include "broker/engine/log/storage/reading/log_read.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/segments/foreign_segment.h"
#include "broker/engine/log/storage/segments/index_files.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/log/limits.h"
#include "common/foundation/base/check.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

std::optional<LogRead> LogReader::try_read(const ReadLimits& limits) {
  if (limits.from >= limits.upper) {
    LogRead nothing;
    nothing.next_offset = limits.from;
    return nothing;
  }
  auto found = state_.tail.read(limits);
  if (found.has_value()) ++state_.counters.reads_from_tail;
  return found;
}

io::Task<Result<LogRead, StoreError>> LogReader::read(ReadLimits limits) {
  if (state_.is_closed()) co_return std::unexpected(StoreError::closed);
  if (limits.from < state_.local_start() || limits.from > state_.end())
    co_return std::unexpected(StoreError::out_of_range);
  if (state_.fenced()) limits.upper = std::min(limits.upper, state_.durable_end());
  auto at_once = try_read(limits);
  if (at_once.has_value()) co_return std::move(*at_once);
  ++state_.counters.reads_from_files;
  Offset look_from = limits.from;
  for (;;) {
    Segment* segment = state_.segment_at(look_from);
    const std::uint64_t replacements = state_.replacements;
    segment->readers += 1;
    auto found = co_await read_segment(*segment, limits);
    segment->readers -= 1;
    if (replacements != state_.replacements && (!found.has_value() || found->bytes == 0)) {
      look_from = limits.from;
      continue;
    }
    if (!found.has_value()) {
      // The segment may have gone while it was looked at.
      if (limits.from < state_.local_start()) co_return std::unexpected(StoreError::out_of_range);
      // Too many open files, for example, says nothing about this log.
      if (found.error() != IoError::media || limits.is_checked) co_return std::unexpected(StoreError::unreadable);
      failures_.fence(fmt::format("reading {} failed: {}", segment->log.path(), io::io_error_text(found.error())));
      co_return std::unexpected(StoreError::fenced);
    }
    if (state_.is_closed()) co_return std::unexpected(StoreError::closed);
    if (found->next_offset != no_offset) co_return std::move(*found);
    // Compaction may have left the end of a segment empty: what follows is in the next one.
    found->next_offset = limits.from;
    const Segment* next = state_.segment_after(segment->base);
    if (next == nullptr || next->base >= limits.upper) co_return std::move(*found);
    look_from = next->base;
  }
}

namespace {

io::Task<bool> read_index_file(OpenFiles& files, std::string path, std::size_t limit, Slice& content) {
  auto bytes = co_await files.read_file(std::move(path), limit);
  if (!bytes.has_value()) co_return false;
  content = std::move(*bytes);
  co_return true;
}

}  // namespace

io::Task<IoStatus> LogReader::load_indexes(Segment& segment) {
  if (segment.indexes_loaded()) co_return IoStatus{};
  OpenFiles& files = state_.shared.files;
  const std::size_t limit =
      std::max<std::size_t>(static_cast<std::size_t>(state_.settings.segment_index_bytes), 64u << 20) * 2;
  Slice offsets;
  Slice times;
  const bool have_offsets = co_await read_index_file(files, segment.path(suffix::index), limit, offsets);
  const bool have_times = co_await read_index_file(files, segment.path(suffix::time_index), limit, times);
  if (segment.sealed && segment.origin == Segment::Origin::unchecked) co_await check_origin(segment, offsets, times);
  if (segment.indexes_loaded()) co_return IoStatus{};  // somebody else was quicker
  if (segment.origin == Segment::Origin::foreign) offsets = {};
  const bool good = (have_offsets || segment.origin == Segment::Origin::foreign) && have_times &&
                    segment.offsets.decode(offsets.view(), segment.written) && segment.times.decode(times.view());
  if (!good) {
    auto renewed = co_await renew_indexes(segment);
    if (!renewed.has_value()) co_return renewed;
  }
  if (good && offsets.size() == segment.offsets.size() * OffsetIndex::entry_size &&
      times.size() == segment.times.size() * TimeIndex::entry_size)
    segment.indexes_are_saved();
  segment.indexes_were_read = true;
  if (!segment.largest_is_counted) {
    segment.largest = segment.times.last();
    segment.check_times_from = segment.times.safely_before(INT64_MAX);
  }
  segment.indexes_are_loaded(segment.sealed ? Segment::Eviction::allowed : Segment::Eviction::never);
  co_return IoStatus{};
}

io::Task<void> LogReader::check_origin(Segment& segment, Slice offset_index, Slice time_index) {
  const std::uint64_t cuts = state_.cuts;
  SegmentWitnesses witnesses{state_.directory, std::move(offset_index), std::move(time_index),
                             state_.settings.cleanup_compact};
  const bool is_foreign =
      co_await is_foreign_segment(state_.reactor, state_.shared.files, segment, std::move(witnesses));
  if (cuts != state_.cuts || segment.origin != Segment::Origin::unchecked) co_return;
  segment.origin = is_foreign ? Segment::Origin::foreign : Segment::Origin::own;
  if (!is_foreign) co_return;
  segment.extent = Segment::Extent::changed;
  state_.logger.error("{}", foreign_segment_text(segment));
}

io::Task<IoStatus> LogReader::renew_indexes(Segment& segment) {
  if (segment.origin == Segment::Origin::foreign) co_return IoStatus{};
  auto rebuilt = co_await rebuild_indexes(segment);
  if (!rebuilt.has_value() || !segment.sealed) co_return rebuilt;
  // Also on the disk, for the next start and for other tools; loaded for good until that is done.
  segment.indexes_are_loaded(Segment::Eviction::never);
  auto saved = co_await write_indexes(state_, segment);
  if (!saved.has_value())
    state_.logger.warn("Writing the indexes of {} failed: {}", segment.log.path(), io::io_error_text(saved.error()));
  co_return IoStatus{};
}

io::Task<IoStatus> LogReader::rebuild_indexes(Segment& segment) {
  state_.logger.warn("The indexes of {} are missing or damaged; rebuilding them", segment.log.path());
  Segment::Deps deps{state_.shared.files, state_.shared.indexes};
  Segment fresh(deps, state_.directory, segment.base, segment.created);
  const Segment* next = state_.segment_after(segment.base);
  const Offset limit = next != nullptr ? next->base : segment.base + log::relative_offset_max + 1;
  Offset end = segment.base;
  const std::uint64_t cuts = state_.cuts;
  segment.log.note_disk_read();
  SegmentScanner scanner(state_.reactor, fresh.log, 0, segment.written);
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    // Of a damaged segment: entries for what cannot be its batches would hide those that are.
    if (facts.last_offset < end || facts.last_offset >= limit) return false;
    end = facts.last_offset + 1;
    fresh.note(facts, state_.segment_rules());
    return true;
  };
  HW_CO_TRY(co_await scanner.check(framing_only(), visit));
  if (cuts != state_.cuts && !segment.sealed) co_return std::unexpected(IoError::other);
  fresh.finish_times();
  segment.indexes_have_changed();
  segment.offsets = std::move(fresh.offsets);
  segment.times = std::move(fresh.times);
  co_return IoStatus{};
}

io::Task<io::IoResult<Slice>> LogReader::read_bytes(Segment& segment, std::uint64_t position, std::size_t length) {
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(file.error());
  auto cached = (*file)->try_read(position, length);
  if (cached.has_value() && cached->has_value()) co_return std::move(**cached);
  segment.log.note_disk_read();
  auto bytes = co_await (*file)->read(position, length);
  co_return bytes;
}

namespace {

// What of `window`, whose first byte is a batch's, answers the read.
struct Cut {
  std::size_t start = 0;  // of the first batch that counts
  std::size_t end = 0;
  Offset next_offset = no_offset;
  std::size_t first_size = 0;  // declared size of the first batch that counts, whole here or not; 0: none was seen
  std::size_t rest = 0;        // where the first batch that is not whole here begins
  bool reached_upper = false;
};

Cut cut_window(ByteView window, const ReadLimits& limits) {
  Cut cut;
  records::BatchScanner scanner(window);
  while (const auto batch = scanner.next()) {
    const log::BatchFacts facts = log::facts_of(*batch);
    cut.rest = scanner.position();
    if (facts.last_offset < limits.from) continue;
    if (facts.base_offset >= limits.upper) {
      cut.reached_upper = true;
      return cut;
    }
    const std::size_t size = batch->bytes.size();
    if (cut.first_size == 0) {
      cut.start = cut.end = batch->position;
      cut.first_size = size;
    }
    const bool first = cut.end == cut.start;
    const bool fits = cut.end - cut.start + size <= limits.max_bytes;
    if (!fits && !(first && limits.first == ReadLimits::FirstBatch::whole)) return cut;
    cut.end = batch->position + size;
    cut.next_offset = facts.last_offset + 1;
  }
  return cut;
}

}  // namespace

// The batches before an unreadable block are still served.
io::Task<io::IoResult<Slice>> LogReader::read_window(Segment& segment, std::uint64_t position, std::size_t length,
                                                     ReadLimits limits) {
  auto bytes = co_await read_bytes(segment, position, length);
  if (!bytes.has_value() && bytes.error() == IoError::media && limits.is_checked) {
    auto file = co_await segment.log.use();
    if (!file.has_value()) co_return std::unexpected(file.error());
    auto read = co_await read_around_errors(**file, position, length);
    if (!read.has_value()) co_return std::unexpected(read.error());
    bytes = std::move(read->bytes);
  }
  co_return bytes;
}

// Ours and newer versions of Kafka name the last offset of that very batch. Older ones may name a later one, and then
// only the checksum tells a batch from other bytes.
io::Task<io::IoResult<bool>> LogReader::is_indexed_batch(Segment& segment, OffsetPosition entry, Slice header) {
  const records::BatchView batch(header.view());
  const std::int64_t size = std::int64_t{batch.declared_length()} + static_cast<std::int64_t>(records::log_overhead);
  if (batch.base_offset() < segment.base || batch.base_offset() > entry.offset) co_return false;
  if (batch.magic() == records::current_magic ? batch.last_offset() == entry.offset
                                              : batch.base_offset() == entry.offset)
    co_return true;
  if (size <= 0 || static_cast<std::uint64_t>(size) > segment.written - entry.position) co_return false;
  const auto bytes = co_await read_bytes(segment, entry.position, static_cast<std::size_t>(size));
  if (!bytes.has_value()) co_return std::unexpected(bytes.error());
  const auto whole = records::BatchScanner(bytes->view()).next();
  co_return whole.has_value() && is_sound_within(*whole, segment.base, entry.offset + 1);
}

// Where to look for `from`. An index carries no checksum, and one that points anywhere else than to a batch at or below
// what was asked for would hide records that are there: it is made anew. (Kafka believes it.)
io::Task<io::IoResult<LogReader::BatchPlace>> LogReader::look_up(Segment& segment, Offset from) {
  OffsetPosition entry = segment.offsets.lookup(from);
  const auto has_header = [&] { return entry.position + records::batch_header_size <= segment.written; };
  while (entry.position != 0 && !has_header()) entry = segment.offsets.lookup(entry.offset - 1);
  BatchPlace place{entry.position, {}};
  if (!has_header()) co_return place;
  auto bytes = co_await read_bytes(segment, place.position, records::batch_header_size);
  if (!bytes.has_value()) co_return std::unexpected(bytes.error());
  if (bytes->size() < records::batch_header_size) co_return place;
  place.header = std::move(*bytes);
  if (place.position == 0 || (!segment.sealed && !segment.indexes_were_read)) co_return place;
  const auto is_right = co_await is_indexed_batch(segment, entry, place.header);
  if (!is_right.has_value()) co_return std::unexpected(is_right.error());
  if (*is_right) co_return place;
  auto renewed = co_await renew_indexes(segment);
  if (!renewed.has_value()) co_return std::unexpected(renewed.error());
  co_return BatchPlace{segment.offsets.lookup(from).position, {}};
}

// The index knows the batch below `from`. When that one is large, its header says how far it goes, and the window is
// not spent on bytes that nobody asked for.
io::Task<io::IoResult<std::uint64_t>> LogReader::skip_large_batches(Segment& segment, BatchPlace place, Offset from) {
  while (place.position + records::batch_header_size <= segment.written) {
    if (place.header.empty()) {
      auto bytes = co_await read_bytes(segment, place.position, records::batch_header_size);
      if (!bytes.has_value()) co_return std::unexpected(bytes.error());
      if (bytes->size() < records::batch_header_size) break;
      place.header = std::move(*bytes);
    }
    const records::BatchView batch(place.header.view());
    if (batch.magic() != 2 || batch.last_offset() >= from) break;
    const std::int64_t size = std::int64_t{batch.declared_length()} + static_cast<std::int64_t>(records::log_overhead);
    const bool large = size > state_.settings.index_interval_bytes;
    if (!large || static_cast<std::uint64_t>(size) > segment.written - place.position) break;
    place = {place.position + static_cast<std::uint64_t>(size), {}};
  }
  co_return place.position;
}

// What is no batch would be looked at again and again. The log says once where.
std::unexpected<IoError> LogReader::damaged(Segment& segment, Offset from) {
  if (!std::exchange(segment.told_damaged, true)) {
    state_.logger.error("{} is damaged: its records from offset {} on cannot be read", segment.log.path(), from);
  }
  return std::unexpected(IoError::other);
}

// Only the last segment may end in a batch that is not whole. In any other one bytes are missing, and a reader that got
// nothing would ask for ever.
io::IoResult<LogRead> LogReader::ends_too_early(Segment& segment, LogRead nothing) {
  if (state_.segment_after(segment.base) == nullptr) return nothing;
  return damaged(segment, nothing.next_offset);
}

// A next offset of no_offset says that this segment has no batch at or above `from`. A batch that is there and does not
// fit the limits is another matter: the read ends before it, and must not go on behind it.
io::Task<io::IoResult<LogRead>> LogReader::read_segment(Segment& segment, ReadLimits limits) {
  LogRead result;
  result.next_offset = limits.from;
  auto loaded = co_await load_indexes(segment);
  if (!loaded.has_value()) co_return std::unexpected(loaded.error());
  if (segment.origin == Segment::Origin::foreign) co_return std::unexpected(IoError::other);
  if (limits.may_stay_in_file && !limits.must_copy) {
    auto pointed = co_await point_into_file(segment, limits);
    if (!pointed.has_value() || pointed->bytes > 0) co_return pointed;
  }
  auto indexed = co_await look_up(segment, limits.from);
  if (!indexed.has_value()) co_return std::unexpected(indexed.error());
  auto begin = co_await skip_large_batches(segment, *indexed, limits.from);
  if (!begin.has_value()) co_return std::unexpected(begin.error());
  std::uint64_t position = *begin;
  std::size_t slack = 2 * static_cast<std::size_t>(state_.settings.index_interval_bytes) + records::batch_header_size;
  while (position < segment.written) {
    const std::uint64_t left = segment.written - position;
    const auto length = static_cast<std::size_t>(std::min<std::uint64_t>(left, limits.max_bytes + slack));
    auto window = co_await read_window(segment, position, length, limits);
    if (!window.has_value()) co_return std::unexpected(window.error());
    const Slice& bytes = *window;
    const Cut cut = cut_window(bytes.view(), limits);
    if (cut.end > cut.start) {
      result.bytes = cut.end - cut.start;
      const Slice batches = bytes.part(cut.start, result.bytes);
      // A part keeps the whole window in memory, but is counted by its own size.
      result.slices.push_back(result.bytes < bytes.size() / 2 ? Slice::copy_of(batches.view()) : batches);
      result.next_offset = cut.next_offset;
      co_return result;
    }
    const Segment* next = state_.segment_after(segment.base);
    // Offsets beyond those of this segment: its base offsets are no part of what a checksum covers.
    if (cut.reached_upper && next != nullptr && next->base < limits.upper) co_return damaged(segment, limits.from);
    if (cut.reached_upper || cut.first_size != 0) co_return result;  // nothing fits within the limits
    // Only batches below `from` were whole here. The next one may be larger than the window.
    const std::size_t remaining = bytes.size() - cut.rest;
    if (bytes.size() < length) co_return result;
    if (length == left && remaining == 0) break;
    if (length == left && remaining < records::log_overhead) co_return ends_too_early(segment, std::move(result));
    position += cut.rest;
    if (remaining >= records::log_overhead) {
      const auto declared = records::load_be<std::int32_t>(bytes.data() + cut.rest + records::header::length);
      if (declared < 0) co_return ends_too_early(segment, std::move(result));
      const std::size_t whole = static_cast<std::size_t>(declared) + records::log_overhead;
      if (whole > segment.written - position) co_return ends_too_early(segment, std::move(result));
      if (whole <= remaining) co_return damaged(segment, limits.from);  // it was here, and is none
      if (whole > limits.memory_bytes) {
        result.needs_bytes = whole;
        co_return result;
      }
      slack = std::max(slack, whole - std::min(whole, limits.max_bytes));
    }
  }
  result.next_offset = no_offset;
  co_return result;
}

}  // namespace highwater::engine
