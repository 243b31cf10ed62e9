#include "broker/engine/log/storage/segments/foreign_segment.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"

namespace highwater::engine {
namespace {

constexpr std::size_t probe_window_bytes = std::size_t{8} << 10;
constexpr std::size_t contradictions_min = 2;

// The entries of a valid time index, by offset.
using IndexedTimes = std::map<Offset, std::int64_t>;

IndexedTimes indexed_times_of(TimeIndex index) {
  IndexedTimes times;
  for (TimestampOffset entry = index.last(); entry.timestamp >= 0; entry = index.lookup(entry.timestamp - 1))
    times.try_emplace(entry.offset, entry.timestamp);
  return times;
}

// Whether the batch that holds the entry's offset has its timestamp.
io::Task<bool> has_indexed_time(io::Reactor& reactor, Segment& segment, std::uint64_t position, TimestampOffset entry) {
  SegmentScanner scanner(reactor, segment.log, position, segment.written, probe_window_bytes);
  bool has_time = false;
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    has_time = facts.last_offset >= entry.offset && facts.max_timestamp == entry.timestamp;
    return facts.last_offset < entry.offset;
  };
  (void)co_await scanner.check(framing_only(), visit);
  co_return has_time;
}

// Compaction and `accept-loss` change the largest timestamp of a batch from which they remove records.
bool has_all_records(const records::RawBatch& raw) {
  return raw.has_header() && raw.view().record_count() > raw.view().last_offset_delta();
}

bool contradicts_times(const log::BatchFacts& batch, const IndexedTimes& times, bool is_compacted) {
  const auto entry = times.lower_bound(batch.base_offset);
  if (entry == times.end() || entry->first > batch.last_offset || entry->second == batch.max_timestamp) return false;
  // A plain copy of a running node may pair a segment with the index of its compacted version.
  return !is_compacted || entry->second > batch.max_timestamp || batch.base_offset == batch.last_offset;
}

// `last` is the last batch of the segment.
io::Task<bool> contradicts_producers(OpenFiles& files, std::string directory, log::BatchFacts last) {
  const Offset end = last.last_offset + 1;
  log::SnapshotReader reader({}, INT64_MAX / 2);
  const io::IoStatus read =
      co_await read_producer_snapshot(files, join_path(directory, offset_file_name(end, suffix::snapshot)), reader);
  log::ProducerTable producers;
  if (!read.has_value() || !reader.finish(end, producers)) co_return false;
  // A producer that is not listed has expired.
  bool contradicts = false;
  producers.entries().each([&](ProducerId id, const log::ProducerEntry& entry) {
    if (id != last.producer_id && entry.last_offset() != last.last_offset) return;
    const bool has_other_time = last.scope == log::BatchScope::plain && entry.last_timestamp != last.max_timestamp;
    if (id != last.producer_id || entry.last_offset() != last.last_offset || has_other_time) contradicts = true;
  });
  co_return contradicts;
}

}  // namespace

io::Task<bool> is_foreign_segment(io::Reactor& reactor, OpenFiles& files, Segment& segment,
                                  SegmentWitnesses witnesses) {
  TimeIndex index(segment.base);
  if (!index.decode(witnesses.time_index.view()) || index.size() == 0) co_return false;
  OffsetIndex offsets(segment.base);
  if (offsets.decode(witnesses.offset_index.view(), segment.written)) {
    const TimestampOffset newest = index.last();
    const TimestampOffset before = index.lookup(newest.timestamp - 1);
    bool fits = co_await has_indexed_time(reactor, segment, offsets.lookup(newest.offset).position, newest);
    if (fits && before.timestamp >= 0)
      fits = co_await has_indexed_time(reactor, segment, offsets.lookup(before.offset).position, before);
    if (fits) co_return false;
  }

  const IndexedTimes times = indexed_times_of(std::move(index));
  SegmentScanner scanner(reactor, segment.log, 0, segment.written);
  std::size_t contradictions = 0;
  bool is_unconfirmed = false;  // a contradiction behind a gap, which a damaged base offset would explain
  std::optional<log::BatchFacts> last;
  Offset next = segment.base;
  const auto visit = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
    const bool follows_gap = std::exchange(next, facts.last_offset + 1) != facts.base_offset;
    const bool is_whole = has_all_records(batch);
    const bool contradicts = is_whole && contradicts_times(facts, times, witnesses.is_compacted);
    if (std::exchange(is_unconfirmed, contradicts && follows_gap)) ++contradictions;
    if (contradicts && !follows_gap) ++contradictions;
    last.reset();
    if (is_whole && !follows_gap && facts.kind == log::BatchKind::data) last = facts;
    return contradictions < contradictions_min;
  };
  const auto valid = co_await scanner.check(offsets_within(segment.base, INT64_MAX), visit);
  if (!valid.has_value()) co_return false;
  if (contradictions != 1 || !last.has_value() || valid->fault.has_value())
    co_return contradictions >= contradictions_min;
  const bool is_second = co_await contradicts_producers(files, std::move(witnesses.directory), *last);
  co_return is_second;
}

std::string foreign_segment_text(const Segment& segment) {
  return fmt::format(
      "{} has different records than the segment that was written there; it may be a copy from another partition. It "
      "is treated as damaged. If it is the correct segment, remove {} so that the segment is accepted",
      segment.log.path(), segment.path(suffix::time_index));
}

}  // namespace highwater::engine
