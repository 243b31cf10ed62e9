#include "broker/machines/replica/follower.h"

#include <algorithm>

namespace highwater::replica {

// Under a steady load no fetch ever asks for the very end: one that asks for what was the end when the fetch before
// came shows that the follower had caught up at that moment (Replica.updateFetchStateOrThrow).
std::optional<Follower::Mark> Follower::mark_reached_by(Offset offset, Mark present) const {
  if (offset >= present.end) return present;
  if (last_.has_value() && !has_left_ && offset >= leader_end_then_) return Mark{leader_end_then_, last_->at};
  return std::nullopt;
}

// The synced end of a follower that fetches ahead may stay several fetches behind, so a mark waits for it.
void Follower::on_fetch(const FollowerFetch& fetch, Offset leader_end) {
  const Mark present{leader_end, fetch.at};
  std::optional<Mark> reached = mark_reached_by(fetch.next_wanted, present);
  if (unconfirmed_.has_value() && fetch.next_wanted >= unconfirmed_->end) {
    if (!reached.has_value()) reached = unconfirmed_;
    unconfirmed_.reset();
  }
  if (reached.has_value()) caught_up_at_ = std::max(caught_up_at_, std::optional(reached->at));
  if (fetch.ahead_offset <= fetch.next_wanted) {
    unconfirmed_.reset();
  } else if (!unconfirmed_.has_value()) {
    unconfirmed_ = mark_reached_by(fetch.ahead_offset, present);
  }
  if (last_.has_value() && last_->broker_epoch != fetch.broker_epoch) told_ = {};
  leader_end_then_ = std::max(leader_end, leader_end_then_);
  last_ = fetch;
  silent_ = has_left_ = false;
}

void Follower::on_repeated_fetch(Offset leader_end, Instant at) {
  if (!is_at(leader_end) || at <= last_->at) return;
  last_->at = at;
  caught_up_at_ = std::max(caught_up_at_, std::optional(at));
}

bool Follower::is_caught_up(Offset leader_end, Instant now, Duration lag_max) const {
  if (is_at(leader_end)) return true;
  return caught_up_at_.has_value() && now - *caught_up_at_ <= lag_max;
}

}  // namespace highwater::replica
