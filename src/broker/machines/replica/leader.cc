#include "broker/machines/replica/leader.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::replica {

Leader::Leader(Start start, const Brokers& brokers)
    : brokers_(brokers),
      self_(start.self),
      lag_max_(start.lag_max),
      in_sync_(start.members.partition_epoch, std::move(start.members.in_sync)),
      min_in_sync_(start.min_in_sync),
      high_watermark_(watermark_in(start.high_watermark, start.epoch_start)),
      ends_(start.ends),
      epoch_start_(start.epoch_start) {
  set_replicas(start.members.replicas, start.now);
  advance(start.now);
}

void Leader::on_next_epoch(const Members& members, Offset epoch_start, Instant now) {
  const EventCheck check(*this);
  in_sync_ = InSync(members.partition_epoch, members.in_sync);
  epoch_start_ = epoch_start;
  followers_.clear();
  set_replicas(members.replicas, now);
  advance(now);
}

// Those that stay keep what is known of them.
void Leader::set_replicas(const std::vector<NodeId>& replicas, Instant now) {
  std::vector<Follower> followers;
  for (const NodeId node : replicas) {
    if (node == self_) continue;
    const Follower* known = find_follower(node);
    const std::optional<Instant> caught_up_at = in_sync_.has(node) ? std::optional(now) : std::nullopt;
    followers.push_back(known != nullptr ? *known : Follower(node, caught_up_at));
  }
  followers_ = std::move(followers);
}

std::int32_t Leader::effective_minimum() const {
  return std::min(min_in_sync_, static_cast<std::int32_t>(followers_.size()) + 1);
}

const Follower* Leader::find_follower(NodeId node) const {
  const auto found = std::ranges::find(followers_, node, &Follower::id);
  return found == followers_.end() ? nullptr : &*found;
}

void Leader::on_local_ends(Ends ends, Instant now) {
  const EventCheck check(*this);
  HW_CHECK(ends.committed >= ends_.committed);
  ends_ = ends;
  answer_local();
  if (std::ranges::any_of(followers_, &Follower::is_silent)) consider_leaving(now);
  advance(now);
}

bool Leader::is_outdated(NodeId follower, BrokerEpoch broker_epoch) const {
  if (broker_epoch == -1) return false;
  const auto broker = brokers_.find(follower);
  if (broker != brokers_.end() && broker_epoch < broker->second.epoch) return true;
  const Follower* known = find_follower(follower);
  return known != nullptr && known->last_fetch().has_value() && broker_epoch < known->last_fetch()->broker_epoch;
}

void Leader::on_follower_fetch(const FollowerFetch& fetch) {
  const EventCheck check(*this);
  const auto follower = std::ranges::find(followers_, fetch.follower, &Follower::id);
  if (follower == followers_.end() || is_outdated(fetch.follower, fetch.broker_epoch)) return;
  follower->on_fetch(fetch, ends_.readable);
  if (!in_sync_.has(fetch.follower)) consider_joining(fetch.at);
  advance(fetch.at);
}

bool Leader::is_idle(NodeId node, Offset offset, Instant now) const {
  const Follower* const follower = find_follower(node);
  if (follower == nullptr || follower->is_silent() || !in_sync_.has(node) || !in_sync_.may_propose(now)) return false;
  if (!follower->is_at(offset) || offset != ends_.readable) return false;
  // A follower outside the ISR holds the high watermark back for a time, whose end only a fetch would notice.
  const auto is_in_sync = [this](const Follower& other) { return in_sync_.has(other.id()); };
  return offset == high_watermark_ || std::ranges::all_of(followers_, is_in_sync);
}

void Leader::on_repeated_fetch(NodeId node, Offset offset, Instant at) {
  const auto follower = std::ranges::find(followers_, node, &Follower::id);
  if (follower != followers_.end() && offset == ends_.readable) follower->on_repeated_fetch(offset, at);
}

void Leader::on_told(NodeId node, Told told) {
  const auto follower = std::ranges::find(followers_, node, &Follower::id);
  if (follower != followers_.end()) follower->on_told(told);
}

bool Leader::owes_news(NodeId node, Offset log_start) const {
  const Follower* follower = find_follower(node);
  if (follower == nullptr) return false;
  return follower->told().high_watermark < high_watermark_ || follower->told().log_start < log_start;
}

Offset Leader::lowest_start(Offset log_start) const {
  Offset lowest = log_start;
  for (const Follower& follower : followers_) {
    const auto broker = brokers_.find(follower.id());
    if (broker == brokers_.end() || !broker->second.is_active) continue;
    lowest = std::min(lowest, follower.last_fetch().has_value() ? follower.last_fetch()->log_start : no_offset);
  }
  return lowest;
}

void Leader::on_silence(NodeId node, Instant now) {
  const EventCheck check(*this);
  const auto follower = std::ranges::find(followers_, node, &Follower::id);
  if (follower == followers_.end()) return;
  follower->fall_silent();
  consider_leaving(now);
  advance(now);
}

void Leader::on_taken_back(Offset end) {
  const EventCheck check(*this);
  ends_.readable = std::min(ends_.readable, std::max(end, Offset{0}));
  // What was taken back may be older than the epoch. No follower would ever reach its former start.
  epoch_start_ = std::min(epoch_start_, ends_.readable);
  for (auto* waiting : {&local_, &committed_}) {
    const auto first = std::ranges::upper_bound(*waiting, end, {}, &Waiting::end);
    for (auto at = first; at != waiting->end(); ++at) output_.answers.push_back({at->ticket, Answer::taken_back});
    waiting->erase(first, waiting->end());
  }
}

void Leader::note_leaving(const std::vector<NodeId>& in_sync_before) {
  for (const NodeId node : in_sync_before) {
    const auto follower = std::ranges::find(followers_, node, &Follower::id);
    if (follower != followers_.end() && !in_sync_.has(node)) follower->fall_behind();
  }
}

void Leader::on_members(const Members& members, Instant now) {
  const EventCheck check(*this);
  const std::vector<NodeId> before = in_sync_.members();
  if (!in_sync_.take(members.partition_epoch, members.in_sync)) return;
  note_leaving(before);
  set_replicas(members.replicas, now);
  advance(now);
}

void Leader::on_in_sync_answer(const InSyncAnswer& answer, Instant now) {
  const EventCheck check(*this);
  // A follower that the controller refuses must fetch again before it delays the high watermark or is proposed again.
  std::vector<NodeId> before;
  for (const Follower& follower : followers_)
    if (in_sync_.may_have(follower.id())) before.push_back(follower.id());
  if (!in_sync_.take(answer, now)) return;
  note_leaving(before);
  if (answer.kind == InSyncAnswer::Kind::accepted) consider_joining(now);
  advance(now);
}

void Leader::on_min_in_sync(std::int32_t min_in_sync, Instant now) {
  const EventCheck check(*this);
  min_in_sync_ = min_in_sync;
  advance(now);
}

void Leader::tick(Instant now) {
  const EventCheck check(*this);
  consider_leaving(now);
  advance(now);
}

bool Leader::may_join(const Follower& follower) const {
  const auto broker = brokers_.find(follower.id());
  if (broker == brokers_.end() || !broker->second.is_active || !follower.last_fetch().has_value()) return false;
  const BrokerEpoch fetched_in = follower.last_fetch()->broker_epoch;
  return fetched_in == -1 || fetched_in == broker->second.epoch;
}

bool Leader::holds_back(const Follower& follower, Instant now) const {
  if (in_sync_.may_have(follower.id()) || HW_PLANTED("waits_for_who_left")) return true;
  return !follower.is_silent() && may_join(follower) && follower.is_caught_up(ends_.readable, now, lag_max_);
}

void Leader::advance(Instant now) {
  if (auto wish = in_sync_.ask_again(now)) output_.wish = std::move(wish);
  if (enough_in_sync()) {
    Offset reached = ends_.committed;
    for (const Follower& follower : followers_)
      if (follower.end() < reached && holds_back(follower, now)) reached = follower.end();
    if (reached > high_watermark_) {
      high_watermark_ = reached;
      output_.high_watermark = reached;
      answer_local();
    }
  }
  answer_committed();
}

void Leader::set_local_acks(LocalAcks acks) {
  const EventCheck check(*this);
  local_acks_ = acks;
  answer_local();
}

void Leader::answer_local() {
  answer(local_, local_acks_ == LocalAcks::allowed ? ends_.committed : high_watermark_, Answer::acknowledged);
}

void Leader::answer_committed() {
  const bool enough = static_cast<std::int32_t>(in_sync_.largest_size()) >= effective_minimum();
  answer(committed_, high_watermark_, enough ? Answer::acknowledged : Answer::too_few_in_sync);
}

void Leader::answer(Queue& waiting, Offset reached, Answer with) {
  for (; !waiting.empty() && waiting.front().end <= reached; waiting.pop_front()) {
    output_.answers.push_back({waiting.front().ticket, with});
  }
}

void Leader::put(Queue& waiting, Waiting one) {
  if (waiting.empty() || waiting.back().end <= one.end) {
    waiting.push_back(one);
  } else {
    waiting.insert(std::ranges::upper_bound(waiting, one.end, {}, &Waiting::end), one);
  }
}

void Leader::wait(TicketId ticket, Offset end, Need need) {
  const EventCheck check(*this);
  switch (need) {
    case Need::local:
      put(local_, {end, ticket});
      answer_local();
      return;
    case Need::in_sync:
      put(committed_, {end, ticket});
      answer_committed();
      return;
  }
}

void Leader::forget(TicketId ticket) {
  const EventCheck check(*this);
  const auto is_it = [ticket](const Waiting& one) { return one.ticket == ticket; };
  if (local_.erase_if(is_it) == 0) committed_.erase_if(is_it);
}

Leader::Output Leader::take_output() { return std::exchange(output_, {}); }

}  // namespace highwater::replica
