#include "mirror/mirror_maker/connectors/translation.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::size_t always_kept = 128;
// Neighbours stay within these fractions of their distance from the newest sync, and of the whole history.
constexpr std::int64_t steps_to_newest = 8;
constexpr std::int64_t steps_in_history = 64;

}  // namespace

void SyncSchedule::on_copied(OffsetPair record, std::int64_t max_lag, std::vector<OffsetPair>& due) {
  const OffsetPair previous = held_.value_or(written_.value_or(record));
  const bool is_continued = written_ && record.upstream > previous.upstream && record.downstream > previous.downstream;
  if (is_continued && held_ && record.downstream - written_->downstream > max_lag) due.push_back(*take_held());
  held_ = record;
  if (!is_continued || record.downstream - written_->downstream >= max_lag) due.push_back(*take_held());
}

std::optional<OffsetPair> SyncSchedule::take_held() {
  if (held_) written_ = held_;
  return std::exchange(held_, std::nullopt);
}

bool SyncHistory::add(OffsetPair sync) {
  const auto later = std::ranges::lower_bound(syncs_, sync.upstream, {}, &OffsetPair::upstream);
  // Either a producer repeats it, and then those behind it too, or a new copy begins as the old one did.
  if (later != syncs_.end() && *later == sync) {
    const bool is_newest = sync == syncs_.back();
    syncs_.erase(std::next(later), syncs_.end());
    return is_newest;
  }
  const bool is_continued = syncs_.empty() || sync.downstream > syncs_.back().downstream;
  // After a restart, records are copied again from an earlier offset. What precedes that stays true.
  syncs_.erase(is_continued ? later : syncs_.begin(), syncs_.end());
  syncs_.push_back(sync);
  if (syncs_.size() > std::max(always_kept, thin_out_at_)) thin_out();
  return is_continued;
}

void SyncHistory::thin_out() {
  const std::int64_t newest = syncs_.back().upstream;
  const std::int64_t widest = (newest - syncs_.front().upstream) / steps_in_history;
  std::size_t kept = 1;
  for (std::size_t at = 1; at + 1 < syncs_.size(); ++at) {
    const std::int64_t next = syncs_[at + 1].upstream;
    const std::int64_t allowed = std::min((newest - next) / steps_to_newest, widest);
    if (next - syncs_[kept - 1].upstream > allowed) syncs_[kept++] = syncs_[at];
  }
  syncs_[kept++] = syncs_.back();
  syncs_.resize(kept);
  thin_out_at_ = kept + (kept / 2);
}

std::optional<std::int64_t> SyncHistory::translate(std::int64_t upstream) const {
  const auto later = std::ranges::upper_bound(syncs_, upstream, {}, &OffsetPair::upstream);
  if (later == syncs_.begin()) return std::nullopt;
  // Either side may have gaps, so nothing is known beyond the sync's own record.
  const OffsetPair& sync = *std::prev(later);
  return sync.downstream + (sync.upstream == upstream ? 0 : 1);
}

}  // namespace highwater::connect::mirror_maker
