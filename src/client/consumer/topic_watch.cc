#include "client/consumer/topic_watch.h"

#include <algorithm>
#include <utility>

namespace highwater::client {

void TopicWatch::observe(const TopicFacts& facts) {
  const Instant now = facts.updated;
  if (now < since_) return;
  if (facts.error == api::ErrorCode::unknown_topic_or_partition) {
    if (state_ != State::missing && !is_confirmed(std::nullopt, now)) return;
    state_ = State::missing;
  } else if (facts.error == api::ErrorCode::none && !facts.partitions.empty()) {
    const auto replaced = std::ranges::find(replaced_, facts.id, &Replaced::id);
    if (replaced != replaced_.end() && now < replaced->at + stale_time_max) return;
    const bool is_new = !id_.is_zero() && !facts.id.is_zero() && facts.id != id_;
    if (is_new && state_ == State::exists && !is_confirmed(facts.id, now)) return;
    if (replaced != replaced_.end()) replaced_.erase(replaced);
    if (is_new || state_ == State::missing) partition_count_ = 0;
    if (!facts.id.is_zero()) mark_replaced(std::exchange(id_, facts.id), now);
    partition_count_ = std::max(partition_count_, static_cast<std::int32_t>(facts.partitions.size()));
    state_ = State::exists;
  } else {
    return;
  }
  candidate_.reset();
  confirmed_ = now;
}

bool TopicWatch::is_confirmed(const std::optional<Uuid>& id, Instant now) {
  if (!candidate_ || candidate_->id != id) candidate_ = {.id = id, .since = now};
  return now >= candidate_->since + confirmation_time;
}

void TopicWatch::mark_replaced(const Uuid& id, Instant now) {
  if (id.is_zero() || id == id_ || is_replaced(id)) return;
  if (replaced_.size() == replaced_max) replaced_.erase(replaced_.begin());
  replaced_.push_back({id, now});
}

bool TopicWatch::is_replaced(const Uuid& id) const { return std::ranges::count(replaced_, id, &Replaced::id) > 0; }

bool TopicWatch::has_partition(std::int32_t index) const {
  return state_ == State::exists && index >= 0 && index < partition_count_;
}

}  // namespace highwater::client
