#include "broker/engine/log/storage/segments/segment_view.h"

namespace highwater::engine {

const Segment* SegmentView::find(Offset base) const {
  const Segment& segment = holding(base);
  return segment.base == base ? &segment : nullptr;
}

bool SegmentView::is_closed(const Segment& segment) const {
  const Segment* next = after(segment.base);
  return segment.sealed && next != nullptr && next->on_disk;
}

std::optional<SegmentView::Span> SegmentView::closed_at(Offset offset) const {
  if (!state_.ready()) return std::nullopt;
  const Segment& segment = holding(std::max(offset, state_.local_start()));
  if (!is_closed(segment)) return std::nullopt;
  return Span{segment.base, limit_of(segment), segment.size};
}

SegmentView::Backlog SegmentView::backlog_from(Offset offset) const {
  Backlog backlog{.active_bytes = state_.segments.back()->size};
  const Offset first = state_.segment_base_of(std::max(offset, state_.local_start()));
  for (std::size_t i = state_.segments.size() - 1; i-- > 0 && state_.segments[i]->base >= first;) {
    ++backlog.closed_segments;
    backlog.closed_bytes += state_.segments[i]->size;
  }
  return backlog;
}

Offset SegmentView::sealed_end() const {
  const auto open = std::ranges::find_if(state_.segments, [](const auto& segment) { return !segment->sealed; });
  return open == state_.segments.end() ? state_.end() : (*open)->base;
}

std::uint64_t SegmentView::size_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& segment : state_.segments) sum += segment->size;
  return sum;
}

std::uint64_t SegmentView::unsynced_bytes() const {
  std::uint64_t sum = 0;
  for (auto at = state_.segments.rbegin(); at != state_.segments.rend(); ++at) {
    sum += (*at)->written - (*at)->synced;
    if ((*at)->synced != 0) break;  // they are synced in their order
  }
  return sum;
}

std::uint64_t SegmentView::unwritten_bytes() const {
  std::uint64_t sum = 0;
  for (auto at = state_.segments.rbegin(); at != state_.segments.rend() && (*at)->size != (*at)->written; ++at)
    sum += (*at)->size - (*at)->written;
  return sum;
}

std::uint64_t SegmentView::bytes_of(Offset base) const {
  const Segment* segment = find(base);
  return segment != nullptr ? segment->size : 0;
}

}  // namespace highwater::engine
