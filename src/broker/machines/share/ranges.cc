// The map of ranges of a SharePartition.
#include <algorithm>
#include <iterator>

#include "broker/machines/share/share_partition.h"

namespace highwater::share {

SharePartition::Ranges::const_iterator SharePartition::range_at(Offset offset) const {
  if (offset >= end_) return ranges_.end();
  return offset <= start_ ? ranges_.begin() : std::prev(ranges_.upper_bound(offset));
}

SharePartition::Ranges::iterator SharePartition::split_at(Offset offset) {
  if (offset >= end_) return ranges_.end();
  if (offset <= start_) return ranges_.begin();
  const auto after = ranges_.upper_bound(offset);
  const auto at = std::prev(after);
  if (at->first == offset) return at;
  const auto added = ranges_.emplace_hint(after, offset, at->second);
  at->second.last = offset - 1;
  return added;
}

void SharePartition::extend(Offset last, State state) {
  if (last < end_) return;
  ranges_.emplace_hint(ranges_.end(), end_, Range{.last = last, .state = state});
  end_ = last + 1;
}

// Keeps the map small while one slow record holds the start offset back.
void SharePartition::merge_done(Offset first, Offset last) {
  auto at = ranges_.lower_bound(first);
  if (at != ranges_.begin()) --at;
  while (at != ranges_.end() && at->first <= last) {
    const auto next = std::next(at);
    if (next != ranges_.end() && at->second.state == State::done && next->second.state == State::done) {
      at->second.last = next->second.last;
      ranges_.erase(next);
    } else {
      at = next;
    }
  }
}

void SharePartition::advance_start() {
  while (!ranges_.empty() && ranges_.begin()->second.state == State::done) {
    start_ = ranges_.begin()->second.last + 1;
    ranges_.erase(ranges_.begin());
  }
}

Offset SharePartition::first_available() const {
  auto at = range_at(available_from_);
  while (at != ranges_.end() && at->second.state != State::available) ++at;
  available_from_ = at == ranges_.end() ? end_ : at->first;
  return available_from_;
}

}  // namespace highwater::share
