// How a worker shares a service's memory for input with the others (client/consumer/read_turn.h). The limits of its
// queues never change, since they are also its look-ahead in event time. Without a turn it holds no queues at all.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr std::size_t queued_bytes_without_turn = 128 << 10;
constexpr std::int64_t reload_ms = 500;  // by then the queues or the consumer need the turn themselves
constexpr std::int64_t blocked_turn_ms = 1'000;
constexpr std::int64_t turn_check_ms = 1'000;  // the consumers report a change sooner, unless they are idle

}  // namespace

std::string Worker::turn_name() const { return fmt::format("{}/{}", settings_.directory, index_); }

void Worker::follow_turn() {
  using enum client::ReadTurn::State;
  const std::int64_t now = monotonic_ms();
  const Instant instant = Instant() + Duration::from_ms(now);
  std::size_t queued = 0;
  for (const auto& [partition, entry] : active_inputs_) queued += entry.second->bytes();
  const bool is_large = queued > queued_bytes_without_turn;
  const bool needs_turn = is_large || now < reload_until_;
  if (needs_turn && turn_state_ == granted && (is_paused_ || waits_for_writers(now))) turn_.give_way(instant);
  const bool has_waited = turn_state_ == waiting;
  turn_state_ = turn_.update(client::ReadTurn::Need{needs_turn}, instant);
  const bool waits = turn_state_ == waiting;
  if (needs_turn) run_again_in(waits ? turn_check_ms : reload_ms);
  if (waits && is_large) unload_inputs();
  if (waits == has_waited) return;
  restart_timeouts();
  if (waits) return;
  processed_at_ = now;
  if (reload_until_ == max_time) reload_until_ = now + reload_ms;
  // No task may seem to have caught up. Listing offsets would block while a broker is unreachable.
  if (!obstacle_) refresh_ends();
  run_again_in(0);
}

// Those may be waiting for a turn.
bool Worker::waits_for_writers(std::int64_t now) const {
  const auto needs_observation = [](const auto& entry) { return entry.second.inputs.needs_observation(); };
  const auto needs_cut = [](const auto& entry) { return !entry.second.second->early.empty(); };
  return now - std::max(processed_at_, active_at_) >= blocked_turn_ms &&
         (std::ranges::any_of(tasks_, needs_observation) || std::ranges::any_of(active_inputs_, needs_cut));
}

// With hundreds of queries, an equal share is so small that each poll would be followed by a checkpoint.
bool Worker::borrows_cache() {
  if (turn_state_ != client::ReadTurn::State::granted || std::cmp_greater(memory_.bytes(), settings_.cache_bytes / 8))
    return false;
  run_again_in(turn_check_ms);
  return true;
}

void Worker::unload_inputs() {
  commit();
  for (const auto& [partition, entry] : active_inputs_) {
    TaskInput& input = *entry.second;
    if (ok() && input.unload()) ok(consumer_->seek_to(partition, {input.topic_id, input.fetched}));
  }
  reload_until_ = max_time;
}

}  // namespace highwater::streams
