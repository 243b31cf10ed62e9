#include "broker/machines/tiering/decisions.h"

#include <algorithm>
#include <utility>

namespace highwater::tiering {

namespace {

// The bytes above retention.bytes, or 0. The exact size takes linear time, so an upper bound is tried first.
std::uint64_t surplus_bytes(const SegmentIndex& index, const LeaderLog& log, Offset start, std::int64_t size_limit,
                            std::uint64_t unuploaded_bytes) {
  const std::optional<Located> first = index.first_from(start, log.history);
  if (size_limit < 0 || !first.has_value()) return 0;
  const auto limit = static_cast<std::uint64_t>(size_limit);
  if (index.finished_bytes() + unuploaded_bytes < limit + first->bytes_from(start)) return 0;
  const std::uint64_t size = index.bytes_between(start, upload_position(index, log), log.history) + unuploaded_bytes;
  return size - std::min(size, limit);
}

bool is_expired(const RemoteSegment& segment, const log::RetentionLimits& limits, WallTime now) {
  return limits.age_ms >= 0 && segment.max_timestamp_ms <= now.ms - limits.age_ms;
}

}  // namespace

Offset upload_position(const SegmentIndex& index, const LeaderLog& log) {
  return index.covered_end(log.local_start, log.history, SegmentIndex::Cover::whole_segments);
}

std::optional<Gap> find_gap(const SegmentIndex& index, const LeaderLog& log) {
  const Offset begin = index.covered_end(log.start, log.history);
  if (begin >= log.local_start) return std::nullopt;
  const std::optional<Located> next = index.first_from(begin, log.history);
  return Gap{begin, next.has_value() ? std::min(next->begin, log.local_start) : log.local_start};
}

Offset start_behind_deleted(const SegmentIndex& index, const LeaderLog& log) {
  const std::optional<Gap> gap = find_gap(index, log);
  return gap.has_value() && gap->begin == log.start ? std::clamp(index.deleted_end(), log.start, gap->end) : log.start;
}

Offset retained_start(const SegmentIndex& index, const LeaderLog& log, const log::RetentionLimits& limits,
                      std::uint64_t unuploaded_bytes, WallTime now) {
  Offset start = start_behind_deleted(index, log);
  const Offset uploaded = upload_position(index, log);
  std::uint64_t surplus = surplus_bytes(index, log, start, limits.size_bytes, unuploaded_bytes);
  while (start < uploaded) {
    const std::optional<Located> next = index.first_from(start, log.history);
    if (!next.has_value() || next->begin >= uploaded || next->end > log.high_watermark) break;
    const std::uint64_t bytes = next->bytes_from(start);
    const bool is_too_large = surplus > 0 && surplus >= bytes;
    if (!is_too_large && !is_expired(*next->segment, limits, now)) break;
    surplus -= std::min(surplus, bytes);
    start = next->end;
  }
  return start;
}

Due due_for_deletion(const SegmentIndex& index, const LeaderLog& log, const log::RetentionLimits& limits, WallTime now,
                     std::size_t max, Count count) {
  Due due;
  const auto add = [&due, max](const RemoteSegment& segment) {
    if (due.first.size() < max) due.first.push_back(segment.id);
    ++due.segments;
    due.bytes += static_cast<std::uint64_t>(segment.size_bytes);
  };
  for (const RemoteSegment* segment : index.unfinished())
    if (segment->state == SegmentState::delete_started) add(*segment);
  const auto epochs = log.history.epochs.entries();
  if (epochs.empty()) return due;
  // A history that begins above the log start has lost its first epochs.
  const Epoch first_epoch = epochs.front().start_offset <= log.start ? epochs.front().epoch : no_epoch;
  std::size_t outdated = index.count_before(first_epoch);
  for (const RemoteSegment* segment : index.finished()) {
    const bool is_below_start = segment->last_offset < log.start;
    if ((!is_below_start && outdated == 0) || (count == Count::first && due.first.size() == max)) break;
    const Epoch epoch = segment->epochs.back().epoch;
    if (epoch < first_epoch && !is_below_start && !is_expired(*segment, limits, now)) break;
    if (epoch < first_epoch) --outdated;
    // A later epoch means that this leader has been replaced, perhaps by one with a lower log start.
    if (epoch < first_epoch || (is_below_start && epoch <= epochs.back().epoch)) add(*segment);
  }
  return due;
}

bool is_only_copy(const RemoteSegment& segment, const SegmentIndex& index, const LeaderLog& log) {
  const std::optional<Located> located = locate(segment, log.history);
  if (!located.has_value()) return false;
  const Offset begin = std::max(located->begin, log.start);
  const Offset end = std::min(located->end, log.local_start);
  return begin < end && index.covered_end(begin, log.history) < end;
}

Need need_of(const RemoteSegment& segment, const SegmentIndex& index, const LeaderLog& log) {
  const std::optional<Located> located = locate(segment, log.history);
  if (!located.has_value() || located->end <= log.start) return Need::none;
  const Offset begin = std::max(located->begin, log.start);
  if (segment.standing == Standing::sound) return begin < log.local_start ? Need::only_copy : Need::local;
  const Offset covered = index.covered_end(begin, log.history, SegmentIndex::Cover::whole_segments);
  // Another election may bring back the records that were cut off.
  if (covered >= located->end) return located->is_whole() ? Need::replaced : Need::none;
  return covered < log.local_start ? Need::only_copy : Need::local;
}

bool is_foreign(const Uuid& id, Offset base_offset, const SegmentIndex& index) {
  return index.find(id) == nullptr && !index.was_discarded(id) && base_offset >= index.deleted_end();
}

std::vector<Uuid> AbandonedCopies::due(const SegmentIndex& index, Instant now, Duration grace) {
  const std::map<Uuid, Instant> known = std::exchange(first_seen_, {});
  std::vector<Uuid> ids;
  for (const RemoteSegment* segment : index.unfinished()) {
    if (segment->state != SegmentState::copy_started) continue;
    const auto seen = known.find(segment->id);
    const Instant since = seen == known.end() ? now : seen->second;
    first_seen_.emplace(segment->id, since);
    if (now - since >= grace) ids.push_back(segment->id);
  }
  return ids;
}

}  // namespace highwater::tiering
