#include "broker/machines/log/compaction_choice.h"

#include <algorithm>

#include "broker/machines/log/limits.h"
#include "common/foundation/base/planted.h"

namespace highwater::log {

DirtyPart find_dirty(const CompactableLog& log, const CompactionRules& rules, WallTime now) {
  DirtyPart part;
  // What was reached is of no use when the log was deleted or lost up to there since.
  part.begin = log.cleaned_to.value_or(log.start);
  if (part.begin < log.start || part.begin > log.end) part.begin = log.start;

  auto first = std::ranges::upper_bound(log.closed, part.begin, {}, &ClosedSegment::base);
  if (first != log.closed.begin()) --first;  // it may be clean in part
  if (part.begin >= log.closed_end) first = log.closed.end();
  Offset end = std::min(log.closed_end, HW_PLANTED("undecided_records_compacted") ? log.end : log.settled_end);
  for (auto segment = first; segment != log.closed.end(); ++segment) {
    if (rules.min_lag_ms > 0 && segment->newest_ms > now.ms - rules.min_lag_ms) end = std::min(end, segment->base);
    if (segment->first_ms > 0 && segment->first_ms < now.ms - rules.max_lag_ms) part.is_overdue = true;
  }
  end = std::max(end, part.begin);
  // A segment is looked at whole or not at all.
  part.end = log.closed_end;
  for (auto segment = first; segment != log.closed.end(); ++segment) {
    const Offset segment_end = segment + 1 == log.closed.end() ? log.closed_end : (segment + 1)->base;
    if (segment_end <= end) continue;
    part.end = segment->base;
    break;
  }
  for (const ClosedSegment& segment : log.closed)
    if (segment.base < part.begin) part.clean_bytes += segment.size_bytes;
  if (part.begin >= part.end) return part;
  for (auto segment = first; segment != log.closed.end() && segment->base < part.end; ++segment)
    part.dirty_bytes += segment->size_bytes;
  return part;
}

std::vector<std::size_t> group_segments(std::span<const ClosedSegment> segments, Offset end, std::uint64_t bytes_max) {
  std::vector<std::size_t> groups;
  std::uint64_t bytes = 0;
  Offset base = 0;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const ClosedSegment& segment = segments[i];
    const Offset last = (i + 1 < segments.size() ? segments[i + 1].base : end) - 1;
    const bool fits =
        bytes + segment.size_bytes <= bytes_max &&
        (segment.size_bytes == 0 || last - base <= relative_offset_max || HW_PLANTED("segment_spans_too_much"));
    if (groups.empty() || !fits) {
      groups.push_back(0);
      bytes = 0;
      base = segment.base;
    }
    ++groups.back();
    bytes += segment.size_bytes;
  }
  return groups;
}

double compaction_urgency(std::uint64_t clean_bytes, std::uint64_t dirty_bytes) {
  constexpr std::uint64_t harmless_bytes = std::uint64_t{64} << 20;
  const double excess = static_cast<double>(dirty_bytes) / static_cast<double>(std::max(clean_bytes, harmless_bytes));
  return std::clamp(excess * excess, 1.0, 32.0);
}

}  // namespace highwater::log
