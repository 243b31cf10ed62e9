#include "broker/machines/replica/follower.h"

#include <algorithm>

namespace highwater::replica {

// Under a steady load no fetch ever asks for the very end: one that asks for what was the end when the fetch before
// came shows that the follower had caught up at that moment (Replica.updateFetchStateOrThrow).
void Follower::on_fetch(const FollowerFetch& fetch, Offset leader_end) {
  std::optional<Instant> caught_up;
  if (fetch.next_wanted >= leader_end) {
    caught_up = fetch.at;
  } else if (last_.has_value() && !has_left_ && fetch.next_wanted >= leader_end_then_) {
    caught_up = last_->at;
  }
  caught_up_at_ = std::max(caught_up_at_, caught_up);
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
