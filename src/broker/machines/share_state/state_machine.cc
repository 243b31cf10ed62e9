#include "broker/machines/share_state/state_machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/machines/share_state/batches.h"

namespace highwater::share_state {

using api::ErrorCode;
using coordination::Now;

namespace {

constexpr std::size_t keys_per_tick = 500;

Outcome refused(ErrorCode error) { return {.error = error, .message = std::string(api::error_text(error))}; }
Outcome invalid(std::string message) { return {.error = ErrorCode::invalid_request, .message = std::move(message)}; }

Outcome negative(std::string_view epoch) { return invalid(fmt::format("The {} cannot be a negative number.", epoch)); }

}  // namespace

Outcome StateMachine::apply(const Key& key, const Operation& operation, Now now) {
  if (key.partition.index < 0) return invalid("The partition id cannot be a negative number.");
  return std::visit([&](const auto& one) { return run(key, one, now); }, operation);
}

std::int64_t StateMachine::pending_dead_letters(const Key& key) {
  const State* const state = find(key);
  if (state == nullptr) return 0;
  std::int64_t count = 0;
  for (const Batch& batch : state->batches)
    if (batch.state == archiving) count += batch.last - batch.first + 1;
  return count;
}

Outcome StateMachine::run(const Key& key, const Initialize& initialize, Now now) {
  if (initialize.state_epoch < 0) return negative("state epoch");
  const State* const old = find(key);
  if (old != nullptr && initialize.state_epoch < old->highest_state_epoch)
    return refused(ErrorCode::fenced_state_epoch);
  if (!exists(key.partition)) return refused(ErrorCode::unknown_topic_or_partition);
  // A delayed retry must not discard what was acknowledged since the first attempt.
  const bool is_repeated = old != nullptr && initialize.state_epoch == old->state_epoch;
  if (is_repeated && initialize.start_offset == -1) return {};
  if (key.group.size() > group_bytes_max)
    return invalid(fmt::format("A group id must have at most {} bytes.", group_bytes_max));
  State state;
  state.snapshot_epoch = old == nullptr ? -1 : old->snapshot_epoch;
  state.state_epoch = initialize.state_epoch;
  state.start_offset = initialize.start_offset;
  state.delivery_complete_count = initialize.start_offset == -1 ? -1 : 0;
  state.created_ms = now.wall.ms;
  write_snapshot(key, state, now);
  changed_since_round_ = true;
  return {};
}

Outcome StateMachine::run(const Key& key, const Read& read, Now now) {
  if (read.leader_epoch < 0) return negative("leader epoch");
  const State* const state = find(key);
  if (state == nullptr) return invalid("Read operation on uninitialized share partition not allowed.");
  if (read.leader_epoch < state->highest_leader_epoch) return refused(ErrorCode::fenced_leader_epoch);
  if (!exists(key.partition)) return refused(ErrorCode::unknown_topic_or_partition);
  if (read.leader_epoch > state->highest_leader_epoch) {
    const Write change{.leader_epoch = read.leader_epoch,
                       .start_offset = state->start_offset,
                       .delivery_complete_count = state->delivery_complete_count};
    write_change(key, *state, change, now);
  }
  return {.state_epoch = state->state_epoch, .start_offset = state->start_offset, .batches = state->batches};
}

Outcome StateMachine::run(const Key& key, const Write& write, Now now) {
  if (write.leader_epoch < 0) return negative("leader epoch");
  if (write.state_epoch < 0) return negative("state epoch");
  const State* const state = find(key);
  if (state == nullptr) return invalid("Write operation on uninitialized share partition not allowed.");
  if (write.leader_epoch < state->highest_leader_epoch) return refused(ErrorCode::fenced_leader_epoch);
  if (write.state_epoch < state->highest_state_epoch) return refused(ErrorCode::fenced_state_epoch);
  if (!exists(key.partition)) return refused(ErrorCode::unknown_topic_or_partition);
  if (!std::ranges::all_of(write.batches, is_valid)) return invalid("A state batch has an invalid offset range.");
  // A delayed write must not lower the start offset: the states below it are gone, so records would be redelivered.
  // The count is relative to the start offset, and only rises while that stays.
  const auto [start, complete] = std::max(std::pair(write.start_offset, write.delivery_complete_count),
                                          std::pair(state->start_offset, state->delivery_complete_count));
  Write change{.leader_epoch = state->leader_epoch, .start_offset = start, .delivery_complete_count = complete};
  change.batches = merged({}, write.batches, start);
  // Each added range can split a known one in two.
  if (state->batches.size() + 2 * change.batches.size() > batches_max &&
      std::max(merged(state->batches, change.batches, start).size(), change.batches.size()) > batches_max)
    return invalid(fmt::format("A share partition can have at most {} state batches.", batches_max));
  write_change(key, *state, change, now);
  return {};
}

Outcome StateMachine::run(const Key& key, const Delete& /*request*/, Now /*now*/) {
  if (!exists(key.partition)) return refused(ErrorCode::unknown_topic_or_partition);
  if (find(key) != nullptr) write_tombstone(key);
  return {};
}

Outcome StateMachine::run(const Key& key, const ReadSummary& /*read*/, Now /*now*/) {
  if (!exists(key.partition)) return refused(ErrorCode::unknown_topic_or_partition);
  const State* const state = find(key);
  if (state == nullptr) return {};
  return {.state_epoch = state->state_epoch,
          .start_offset = state->start_offset,
          .leader_epoch = state->leader_epoch,
          .delivery_complete_count = state->delivery_complete_count};
}

bool StateMachine::exists(const TopicPartition& partition) const {
  const metadata::TopicImage* const topic = image_->find_topic(partition.topic_id);
  return topic != nullptr && topic->find_partition(partition.index) != nullptr;
}

StateMachine::State* StateMachine::find(const Key& key) {
  const auto topic = topics_.find(key.partition.topic_id);
  if (topic == topics_.end()) return nullptr;
  const auto found = topic->second.find({key.partition.index, key.group});
  return found == topic->second.end() ? nullptr : &found->second;
}

StateMachine::State& StateMachine::find_or_add(const Key& key) {
  return topics_[key.partition.topic_id][{key.partition.index, key.group}];
}

void StateMachine::erase(const Key& key) {
  const auto topic = topics_.find(key.partition.topic_id);
  if (topic == topics_.end()) return;
  topic->second.erase({key.partition.index, key.group});
  if (topic->second.empty()) topics_.erase(topic);
}

void StateMachine::on_loaded(const metadata::ImageHandle& image, Now now) {
  next_cold_round_ = now.instant + settings_.cold_snapshot_interval;
  next_prune_ = now.instant + settings_.prune_interval;
  cold_below_ = log_end_;
  on_image(image, now);
}

// The image names this node as the coordinator, so it has every topic that an earlier coordinator knew and that exists.
void StateMachine::on_image(const metadata::ImageHandle& image, Now /*now*/) {
  for (const auto& [id, topic] : topics_) {
    if (image->find_topic(id) != nullptr || (image_ != nullptr && image_->find_topic(id) == nullptr)) continue;
    for (const auto& [name, state] : topic) pending_.push_back({name.second, {id, name.first}});
  }
  image_ = image;
}

Instant StateMachine::next_deadline() const {
  return pending_.empty() ? std::min(next_cold_round_, next_prune_) : Instant{};
}

void StateMachine::tick(Now now) {
  if (now.instant >= next_cold_round_) {
    next_cold_round_ = now.instant + settings_.cold_snapshot_interval;
    begin_cold_snapshots();
  }
  for (std::size_t left = keys_per_tick; left > 0 && !pending_.empty(); --left) {
    maintain(pending_.back(), now);
    pending_.pop_back();
  }
  if (now.instant >= next_prune_) {
    next_prune_ = now.instant + settings_.prune_interval;
    prune_offset_ = oldest_snapshot();
  }
}

// An idle log does not grow, so it needs no snapshots.
void StateMachine::begin_cold_snapshots() {
  if (!pending_.empty() || !std::exchange(changed_since_round_, false)) return;
  for (const auto& [id, topic] : topics_)
    for (const auto& [name, state] : topic)
      if (state.snapshot_offset < cold_below_) pending_.push_back({name.second, {id, name.first}});
  cold_below_ = log_end_;
}

void StateMachine::maintain(const Key& key, Now now) {
  const State* const state = find(key);
  if (state == nullptr) return;
  if (image_->find_topic(key.partition.topic_id) == nullptr) return write_tombstone(key);
  write_snapshot(key, *state, now);
}

Offset StateMachine::oldest_snapshot() const {
  Offset oldest = log_end_;
  for (const auto& [id, topic] : topics_)
    for (const auto& [name, state] : topic) oldest = std::min(oldest, state.snapshot_offset);
  return oldest;
}

}  // namespace highwater::share_state
