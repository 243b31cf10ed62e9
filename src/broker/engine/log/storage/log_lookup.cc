// Looking up records by time: ListOffsets.
#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/batch_search.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/segment_scanner.h"

namespace highwater::engine {

using Found = LogStore::Found;
using MaybeFound = std::optional<LogStore::Found>;

// A damaged batch must fail a lookup: it may hold the result, or seem to end the search.
io::Task<Result<MaybeFound, StoreError>> LogStore::find_in(Segment& segment, Offset near, Wanted wanted) {
  const auto place = co_await look_up(segment, near);
  if (!place.has_value()) co_return std::unexpected(StoreError::unreadable);
  SegmentScanner scanner(reactor_, segment.log, place->position, segment.written);
  const Offset limit = limit_of(segment);
  for (Offset next = segment.base;;) {
    auto more = co_await scanner.load();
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
        found =
            co_await search_batch(reactor_, &shared_.shelf, *batch, scanner.window(), wanted.timestamp, wanted.from);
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
io::Task<Result<TimestampOffset, StoreError>> LogStore::count_largest(Segment& segment, bool& index_fits) {
  const auto place = co_await look_up(segment, segment.check_times_from.value_or(segment.base));
  if (!place.has_value()) co_return std::unexpected(StoreError::unreadable);
  const Offset limit = limit_of(segment);
  SegmentScanner scanner(reactor_, segment.log, place->position, segment.written);
  TimestampOffset largest{-1, segment.base};
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    if (facts.max_timestamp <= largest.timestamp) return true;
    largest = {facts.max_timestamp, facts.last_offset};
    index_fits = index_fits && segment.times.lookup(largest.timestamp - 1).offset <= largest.offset;
    return true;
  };
  const auto valid = co_await scanner.check(offsets_within(segment.base, limit), visit);
  if (!valid.has_value()) co_return std::unexpected(StoreError::unreadable);
  const bool lacks_end = segment.extent == Segment::Extent::unknown && valid->end < limit && limit > local_start();
  if (!lacks_end && !valid->fault.has_value()) co_return largest;
  // An index that names a batch in or behind the damage was written before it.
  if (segment.largest.offset >= valid->end && segment.largest.timestamp > largest.timestamp) co_return segment.largest;
  co_return std::unexpected(StoreError::unreadable);
}

// A lookup skips a segment by its largest timestamp, which for a loaded one is only what the time index says.
io::Task<Result<void, StoreError>> LogStore::check_times(Segment& segment) {
  const auto loaded = co_await load_indexes(segment);
  if (!loaded.has_value() || segment.extent == Segment::Extent::changed)
    co_return std::unexpected(StoreError::unreadable);
  if (!segment.check_times_from.has_value()) co_return Result<void, StoreError>{};
  const std::uint64_t cuts = cuts_;
  const Offset limit = limit_of(segment);
  bool index_fits = true;
  auto largest = co_await count_largest(segment, index_fits);
  if (!largest.has_value()) co_return std::unexpected(largest.error());
  const auto is_appended = [&] { return !segment.sealed && segment.largest.offset >= limit; };
  if (!index_fits || (largest->timestamp != segment.largest.timestamp && !is_appended())) {
    const auto renewed = co_await renew_indexes(segment);
    if (!renewed.has_value()) co_return std::unexpected(StoreError::unreadable);
    if (segment.times.last().timestamp > largest->timestamp) largest = segment.times.last();
  }
  if (cuts != cuts_ && !segment.sealed) co_return std::unexpected(StoreError::unreadable);
  if (!is_appended() || largest->timestamp >= segment.largest.timestamp) segment.largest = *largest;
  segment.largest_is_counted = true;
  segment.check_times_from.reset();
  co_return Result<void, StoreError>{};
}

io::Task<Result<MaybeFound, StoreError>> LogStore::find_by_time(std::int64_t timestamp, Offset upper) {
  for (;;) {
    const std::uint64_t replacements = replacements_;
    auto found = co_await look_for_time(timestamp, upper);
    if (replacements == replacements_) co_return found;
  }
}

io::Task<Result<MaybeFound, StoreError>> LogStore::look_for_time(std::int64_t timestamp, Offset upper) {
  const Wanted wanted{timestamp, local_start(), upper};
  for (Segment* at = segment_after(-1); at != nullptr && at->base < upper; at = segment_after(at->base)) {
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

io::Task<Result<MaybeFound, StoreError>> LogStore::find_largest_time() {
  for (;;) {
    const std::uint64_t replacements = replacements_;
    auto found = co_await look_for_largest_time();
    if (replacements == replacements_) co_return found;
  }
}

io::Task<Result<MaybeFound, StoreError>> LogStore::look_for_largest_time() {
  std::optional<TimestampOffset> largest;
  for (Segment* at = segment_after(-1); at != nullptr; at = segment_after(at->base)) {
    const Segment::Pin pin(*at);
    const auto checked = co_await check_times(*at);
    if (!checked.has_value()) co_return std::unexpected(checked.error());
    if (!largest.has_value() || at->largest.timestamp > largest->timestamp) largest = at->largest;
  }
  // Of records without a timestamp the first one counts, with -1, as with Kafka (UnifiedLog.fetchOffsetByTimestamp).
  if (!largest.has_value() || segments_.empty()) co_return MaybeFound{};
  Segment& segment = *segment_at(largest->offset);
  const Segment::Pin pin(segment);
  const Wanted wanted{largest->timestamp, segment.base, end()};
  auto found = co_await find_in(segment, largest->offset, wanted);
  co_return found;
}

}  // namespace highwater::engine
