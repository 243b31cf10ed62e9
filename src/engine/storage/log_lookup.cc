// Looking up records by time: ListOffsets.
#include <algorithm>
#include <memory>
#include <utility>

#include "engine/storage/log_store.h"
#include "engine/storage/segment_scanner.h"
#include "io/on_worker.h"
#include "protocol/records/batch_validation.h"
#include "protocol/records/legacy.h"
#include "protocol/records/record_scan.h"

namespace highwater::engine {

using Found = LogStore::Found;
using MaybeFound = std::optional<LogStore::Found>;

namespace {

// Of an entry of magic 0 or 1, whose wrapper is small: writers of those days made no others. Magic 0 has no timestamps,
// which is not the same as records that say -1.
MaybeFound find_in_legacy(const records::RawBatch& raw, std::int64_t timestamp, Offset from) {
  if (log::facts_of(raw).magic == 0) return std::nullopt;
  records::LegacyReader reader(raw.bytes);
  for (;;) {
    const auto record = reader.next();
    if (!record.has_value() || !record->has_value()) return std::nullopt;
    if ((*record)->timestamp >= timestamp && (*record)->offset >= from)
      return Found{(*record)->timestamp, (*record)->offset, no_epoch};
  }
}

// The first record of a batch at or after `timestamp` and `from`; nothing when there is none, or when the rest cannot
// be read.
class BatchSearch {
 public:
  // The bytes of `batch` lie in `holder`. Without a shelf it may be run on any thread.
  BatchSearch(Slice holder, records::BatchView batch, std::int64_t timestamp, Offset from,
              compress::ContextShelf* shelf)
      : holder_(std::move(holder)),
        batch_(batch),
        timestamp_(timestamp),
        from_(from),
        scan_(batch, records::ReadLimits{}.output_max, shelf) {}

  bool step(std::size_t budget) {
    for (;;) {
      switch (scan_.next(budget)) {
        case records::ScanStep::record: {
          const Offset offset = batch_.base_offset() + scan_.record().offset_delta;
          if (scan_.record().timestamp < timestamp_ || offset < from_) break;
          found_ = Found{scan_.record().timestamp, offset, batch_.leader_epoch()};
          return true;
        }
        case records::ScanStep::paused:
          return false;
        case records::ScanStep::end:
        case records::ScanStep::error:
          return true;
      }
    }
  }
  void run() {
    while (!step(records::validation_slice_bytes)) {
    }
  }
  const MaybeFound& found() const { return found_; }

 private:
  Slice holder_;
  records::BatchView batch_;
  std::int64_t timestamp_;
  Offset from_;
  records::RecordScan scan_;
  MaybeFound found_;
};

}  // namespace

// With log append time all records of a batch have one timestamp, and the first record is the answer, unless compaction
// removed it. In slices or by a worker, however much the batch holds (rule L1).
io::Task<MaybeFound> LogStore::find_in_batch(records::RawBatch raw, Slice holder, Wanted wanted) {
  const log::BatchFacts facts = log::facts_of(raw);
  if (!raw.is_current()) co_return find_in_legacy(raw, wanted.timestamp, wanted.from);
  if (!raw.has_header()) co_return std::nullopt;
  const records::BatchView batch = raw.view();
  const bool is_whole = batch.last_offset_delta() == batch.record_count() - 1;
  if (batch.timestamp_type() == records::TimestampType::log_append_time && is_whole)
    co_return Found{facts.max_timestamp, std::max(wanted.from, facts.base_offset), facts.leader_epoch};
  if (!batch.has_known_codec()) co_return std::nullopt;
  if (records::steps_are_large(raw.bytes)) {
    auto search = std::make_shared<BatchSearch>(std::move(holder), batch, wanted.timestamp, wanted.from, nullptr);
    co_await io::on_worker(reactor_, search, &BatchSearch::run);
    co_return search->found();
  }
  BatchSearch search(std::move(holder), batch, wanted.timestamp, wanted.from, &shared_.shelf);
  while (!search.step(records::validation_slice_bytes)) co_await reactor_.sleep_until(reactor_.now());
  co_return search.found();
}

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
        found = co_await find_in_batch(*batch, scanner.window(), wanted);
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
  Offset next = segment.base;
  // An index that names a batch in or behind the damage was written before it.
  const auto at_damage = [&]() -> Result<TimestampOffset, StoreError> {
    if (segment.largest.offset >= next && segment.largest.timestamp > largest.timestamp) return segment.largest;
    return std::unexpected(StoreError::unreadable);
  };
  for (;;) {
    const auto more = co_await scanner.load();
    if (!more.has_value()) co_return std::unexpected(StoreError::unreadable);
    if (!*more) {
      const bool lacks_end = segment.extent == Segment::Extent::unknown && next < limit && limit > start();
      if (lacks_end || scanner.end() != records::ScanEnd::clean) co_return at_damage();
      co_return largest;
    }
    while (const auto batch = scanner.next()) {
      if (!is_sound_within(*batch, next, limit)) co_return at_damage();
      const log::BatchFacts facts = log::facts_of(*batch);
      next = facts.last_offset + 1;
      if (facts.max_timestamp <= largest.timestamp) continue;
      largest = {facts.max_timestamp, facts.last_offset};
      index_fits = index_fits && segment.times.lookup(largest.timestamp - 1).offset <= largest.offset;
    }
  }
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
  const Wanted wanted{timestamp, start(), upper};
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
