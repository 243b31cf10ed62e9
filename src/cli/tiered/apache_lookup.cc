#include "cli/tiered/apache_lookup.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>

namespace highwater::tools::tiered {
namespace {

OffsetRange range_of_epoch(const tiering::RemoteSegment& segment, std::size_t number) {
  const bool is_last = number + 1 == segment.epochs.size();
  return {segment.epochs[number].start_offset,
          is_last ? segment.last_offset + 1 : segment.epochs[number + 1].start_offset};
}

}  // namespace

std::vector<OffsetRange> find_gaps(std::vector<OffsetRange> held, Offset from, Offset to) {
  for (OffsetRange& range : held) range = {range.begin, std::min(range.end, to)};
  return recovery::find_unreadable({.start = from, .end = to, .pieces = std::move(held)});
}

void ApacheLookup::apply(const tiering::RemoteSegment& segment) {
  for (std::size_t i = 0; i < segment.epochs.size(); ++i) {
    auto& [by_start, highest_end] = epochs_[segment.epochs[i].epoch];
    const OffsetRange range = range_of_epoch(segment, i);
    if (segment.state == tiering::SegmentState::copy_finished) {
      if (range.end >= highest_end) by_start.erase(by_start.lower_bound(range.begin), by_start.end());
      by_start[range.begin] = {segment.id, range.end};
      highest_end = std::max(highest_end, range.end);
    } else if (const auto found = by_start.find(range.begin);
               found != by_start.end() && found->second.id == segment.id) {
      by_start.erase(found);
    }
  }
}

std::vector<OffsetRange> ApacheLookup::misses(const tiering::SegmentIndex& index, Offset start) const {
  std::map<Epoch, std::vector<OffsetRange>> held;
  for (const tiering::RemoteSegment* segment : index.finished())
    for (std::size_t i = 0; i < segment->epochs.size() && segment->standing == tiering::Standing::sound; ++i)
      held[segment->epochs[i].epoch].push_back(range_of_epoch(*segment, i));
  std::vector<OffsetRange> missed;
  for (const auto& [epoch, of_epoch] : epochs_) {
    std::vector<OffsetRange> right = find_gaps(std::move(held[epoch]), start, INT64_MAX);
    for (auto at = of_epoch.by_start.begin(); at != of_epoch.by_start.end(); ++at) {
      const tiering::RemoteSegment* segment = index.find(at->second.id);
      if (segment == nullptr || segment->standing != tiering::Standing::sound) continue;
      const auto next = std::next(at);
      right.push_back({at->first, std::min(at->second.end, next == of_epoch.by_start.end() ? INT64_MAX : next->first)});
    }
    std::ranges::copy(find_gaps(std::move(right), start, INT64_MAX), std::back_inserter(missed));
  }
  return missed;
}

}  // namespace highwater::tools::tiered
