#include "broker/engine/log/storage/reading/log_lookup.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/reading/batch_search.h"
#include "broker/engine/log/storage/reading/log_read.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "common/protocol/records/legacy.h"

namespace highwater::engine {

using io::IoStatus;
using Found = TimeLookup::Found;
using MaybeFound = std::optional<TimeLookup::Found>;

// A damaged batch must fail a lookup: it may hold the result, or seem to end the search.
io::Task<Result<MaybeFound, StoreError>> TimeLookup::find_in(Segment& segment, Offset near, Wanted wanted) {
  const auto place = co_await reader_.look_up(segment, near);
  if (!place.has_value()) co_return std::unexpected(StoreError::unreadable);
  SegmentScanner scanner(state_.reactor, segment.log, place->position, segment.written);
  const Offset limit = state_.limit_of(segment);
  io::MemoryPool::Lease memory;
  for (Offset next = segment.base;;) {
    auto more = co_await scanner.load(&memory);
    if (!more.has_value()) co_return std::unexpected(StoreError::unreadable);
    if (!*more && scanner.end() != records::ScanEnd::clean) co_return std::unexpected(StoreError::unreadable);
    if (!*more) co_return MaybeFound{};
    while (const auto batch = scanner.next()) {
      if (!is_sound_within(*batch, next, limit)) co_return std::unexpected(StoreError::unreadable);
      const log::BatchFacts facts = log::facts_of(*batch);
      const bool follows_gap = std::exchange(next, facts.last_offset + 1) != facts.base_offset;
      MaybeFound found;
      if (facts.base_offset < wanted.upper) {
        if (facts.max_timestamp < wanted.timestamp || facts.last_offset < wanted.from) continue;
        found = co_await search_batch(state_.reactor, &state_.shared.shelf, *batch, scanner.window(), wanted.timestamp,
                                      wanted.from);
        if (!found.has_value()) continue;
      }
      // A base offset that was damaged upwards overlaps the next batch.
      const auto successor = follows_gap ? scanner.next() : std::nullopt;
      if (successor.has_value() && successor->first_field() < next) co_return std::unexpected(StoreError::unreadable);
      co_return found;
    }
  }
}

// Of the batches from check_times_from on. Clears `index_fits` if an entry would lead a lookup past one of them.
io::Task<Result<TimestampOffset, StoreError>> TimeLookup::count_largest(Segment& segment, bool& index_fits) {
  const auto place = co_await reader_.look_up(segment, segment.check_times_from.value_or(segment.base));
  if (!place.has_value()) co_return std::unexpected(StoreError::unreadable);
  const Offset limit = state_.limit_of(segment);
  SegmentScanner scanner(state_.reactor, segment.log, place->position, segment.written);
  TimestampOffset largest{-1, segment.base};
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    if (facts.max_timestamp <= largest.timestamp) return true;
    largest = {facts.max_timestamp, facts.last_offset};
    index_fits = index_fits && segment.times.lookup(largest.timestamp - 1).offset <= largest.offset;
    return true;
  };
  const auto valid = co_await scanner.check(offsets_within(segment.base, limit), visit);
  if (!valid.has_value()) co_return std::unexpected(StoreError::unreadable);
  const bool lacks_end =
      segment.extent == Segment::Extent::unknown && valid->end < limit && limit > state_.local_start();
  if (!lacks_end && !valid->fault.has_value()) co_return largest;
  // An index that names a batch in or behind the damage was written before it.
  if (segment.largest.offset >= valid->end && segment.largest.timestamp > largest.timestamp) co_return segment.largest;
  co_return std::unexpected(StoreError::unreadable);
}

// A lookup skips a segment by its largest timestamp, which for a loaded one is only what the time index says.
io::Task<Result<void, StoreError>> TimeLookup::check_times(Segment& segment) {
  const auto loaded = co_await reader_.load_indexes(segment);
  if (!loaded.has_value() || segment.extent == Segment::Extent::changed)
    co_return std::unexpected(StoreError::unreadable);
  if (!segment.check_times_from.has_value()) co_return Result<void, StoreError>{};
  const std::uint64_t cuts = state_.cuts;
  const Offset limit = state_.limit_of(segment);
  bool index_fits = true;
  auto largest = co_await count_largest(segment, index_fits);
  if (!largest.has_value()) co_return std::unexpected(largest.error());
  const auto is_appended = [&] { return !segment.sealed && segment.largest.offset >= limit; };
  if (!index_fits || (largest->timestamp != segment.largest.timestamp && !is_appended())) {
    const auto renewed = co_await reader_.renew_indexes(segment);
    if (!renewed.has_value()) co_return std::unexpected(StoreError::unreadable);
    if (segment.times.last().timestamp > largest->timestamp) largest = segment.times.last();
  }
  if (cuts != state_.cuts && !segment.sealed) co_return std::unexpected(StoreError::unreadable);
  if (!is_appended() || largest->timestamp >= segment.largest.timestamp) segment.largest = *largest;
  segment.largest_is_counted = true;
  segment.check_times_from.reset();
  co_return Result<void, StoreError>{};
}

io::Task<Result<MaybeFound, StoreError>> TimeLookup::find_by_time(std::int64_t timestamp, Offset upper) {
  for (;;) {
    const std::uint64_t replacements = state_.replacements;
    auto found = co_await look_for_time(timestamp, upper);
    if (replacements == state_.replacements) co_return found;
  }
}

io::Task<Result<MaybeFound, StoreError>> TimeLookup::look_for_time(std::int64_t timestamp, Offset upper) {
  const Wanted wanted{timestamp, state_.local_start(), upper};
  for (Segment* at = state_.segment_after(-1); at != nullptr && at->base < upper; at = state_.segment_after(at->base)) {
    Segment& segment = *at;
    const Segment::Pin pin(segment);
    const auto checked = co_await check_times(segment);
    if (!checked.has_value()) co_return std::unexpected(checked.error());
    if (segment.largest.timestamp < timestamp) continue;
    const Offset near = std::max(segment.times.safely_before(timestamp), wanted.from);
    auto found = co_await find_in(segment, near, wanted);
    if (!found.has_value() || found->has_value()) co_return found;
  }
  co_return MaybeFound{};
}

io::Task<Result<MaybeFound, StoreError>> TimeLookup::find_largest_time() {
  for (;;) {
    const std::uint64_t replacements = state_.replacements;
    auto found = co_await look_for_largest_time();
    if (replacements == state_.replacements) co_return found;
  }
}

io::Task<Result<MaybeFound, StoreError>> TimeLookup::look_for_largest_time() {
  std::optional<TimestampOffset> largest;
  for (Segment* at = state_.segment_after(-1); at != nullptr; at = state_.segment_after(at->base)) {
    const Segment::Pin pin(*at);
    const auto checked = co_await check_times(*at);
    if (!checked.has_value()) co_return std::unexpected(checked.error());
    if (!largest.has_value() || at->largest.timestamp > largest->timestamp) largest = at->largest;
  }
  // Of records without a timestamp the first one counts, with -1, as with Kafka (UnifiedLog.fetchOffsetByTimestamp).
  if (!largest.has_value() || state_.segments.size() == 0) co_return MaybeFound{};
  Segment& segment = *state_.segment_at(largest->offset);
  const Segment::Pin pin(segment);
  const Wanted wanted{largest->timestamp, segment.base, state_.end()};
  auto found = co_await find_in(segment, largest->offset, wanted);
  co_return found;
}

// No checksum covers an index, and what this says decides what is deleted: the batch that the index names must be
// there, and what lies behind it counts too.
io::Task<io::IoResult<std::int64_t>> TimeLookup::newest_in(Segment& segment) {
  if (!segment.largest_is_counted) {
    auto loaded = co_await reader_.load_indexes(segment);
    if (!loaded.has_value()) co_return std::unexpected(loaded.error());
    const TimestampOffset indexed = segment.times.last();
    auto counted = co_await largest_from(segment, indexed.offset);
    if (!counted.has_value()) co_return std::unexpected(counted.error());
    if (counted->timestamp < indexed.timestamp) {
      auto renewed = co_await reader_.renew_indexes(segment);
      if (!renewed.has_value()) co_return std::unexpected(renewed.error());
      segment.largest = segment.times.last();
    } else {
      segment.largest = counted->timestamp > indexed.timestamp ? *counted : indexed;
    }
    segment.largest_is_counted = true;
  }
  if (segment.largest.timestamp >= 0) co_return segment.largest.timestamp;
  // A new file without records stands for a lost segment. It must not hold back the expiry of the later ones.
  Segment* const next = segment.size <= records::batch_header_size ? state_.segment_after(segment.base) : nullptr;
  Segment& timed = next != nullptr && next->on_disk && segment.extent == Segment::Extent::unknown ? *next : segment;
  const Segment::Pin pin(timed);
  const auto modified = co_await modified_at(timed);
  if (!modified.has_value()) co_return std::unexpected(modified.error());
  co_return modified->ms;
}

io::Task<io::IoResult<WallTime>> TimeLookup::modified_at(Segment& segment) {
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(file.error());
  auto modified = co_await (*file)->modified();
  co_return modified;
}

// The largest timestamp of what is left: the last entry of the time index, or something behind it. Until it is known
// the old one stands: it may be too large, and then a lookup by time finds nothing here, but never too small.
io::Task<IoStatus> TimeLookup::refresh_largest(Segment& segment) {
  const TimestampOffset indexed = segment.times.last();
  auto behind = co_await largest_from(segment, indexed.offset);
  if (!behind.has_value()) co_return std::unexpected(behind.error());
  segment.largest = behind->timestamp > indexed.timestamp ? *behind : indexed;
  co_return IoStatus{};
}

// Of the batches from that offset on, as far as the file goes.
io::Task<io::IoResult<TimestampOffset>> TimeLookup::largest_from(Segment& segment, Offset from) {
  TimestampOffset largest{-1, segment.base};
  if (segment.size == 0 || !segment.on_disk) co_return largest;
  const auto place = co_await reader_.look_up(segment, from);
  if (!place.has_value()) co_return std::unexpected(place.error());
  SegmentScanner scanner(state_.reactor, segment.log, place->position, segment.written);
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    if (facts.max_timestamp > largest.timestamp) largest = {facts.max_timestamp, facts.last_offset};
    return true;
  };
  HW_CO_TRY(co_await scanner.check(framing_only(), visit));
  co_return largest;
}

// The timestamp of its first batch; -1 when it has none.
io::Task<std::int64_t> TimeLookup::first_in(Segment& segment) {
  if (segment.first_timestamp.has_value()) co_return *segment.first_timestamp;
  const Segment::Pin pin(segment);
  auto bytes = co_await reader_.read_bytes(segment, 0, records::batch_header_size);
  if (!bytes.has_value() || bytes->size() < records::batch_header_size) co_return records::no_timestamp;
  const records::BatchView batch(bytes->view());
  if (batch.magic() == records::current_magic) {
    segment.first_timestamp = batch.max_timestamp();
  } else {
    segment.first_timestamp = records::LegacyView(bytes->view()).timestamp();
  }
  co_return *segment.first_timestamp;
}

}  // namespace highwater::engine
