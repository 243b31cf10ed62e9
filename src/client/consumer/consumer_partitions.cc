// The stages of an assigned partition: its position is checked against the topic's id before anything is fetched, and
// every jump of the position passes through the application as a TopicEvent.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/consumer/consumer.h"
#include "common/foundation/base/try.h"

namespace highwater::client {
namespace {

// A group revokes a deleted topic's partitions about when its members notice the deletion.
constexpr Duration revocation_lead_max = Duration::from_seconds(10);

}  // namespace

void Consumer::add_partitions(const GroupPartitions& partitions) {
  buffer_.add(partitions);
  for (const GroupPartition& partition : partitions) {
    if (!assigned_.try_emplace(partition).second) continue;
    watch(partition.topic);
    if (const auto released = released_.find(partition); released != released_.end())
      buffer_.adopt_topic_id(partition, released->second.position.topic_id);
    ++assignment_version_;
    restart(partition);
  }
}

void Consumer::remove_partitions(const GroupPartitions& partitions) {
  for (const GroupPartition& partition : partitions) {
    const auto found = assigned_.find(partition);
    if (found == assigned_.end()) continue;
    Released& released = released_[partition];
    if (const FetchPosition position = buffer_.discard(partition); position.offset != no_offset)
      released.position = position;
    released.at = now();
    released.told = found->second.told;
    assigned_.erase(found);
    fetcher_.unassign(partition.topic, partition.index);
    paused_.erase(partition);
  }
  buffer_.remove(partitions);
  transient_errors_.erase(Activity::fetch);
  request_topic_check();
  resume_fetching();
}

void Consumer::restart(const GroupPartition& partition) {
  const FetchPosition position = buffer_.discard(partition);
  fetcher_.unassign(partition.topic, partition.index);
  Assigned& state = assigned_.at(partition);
  state.stage = position.offset == no_offset ? Stage::unpositioned : Stage::unverified;
  state.since = now();
  advance(partition, state);
}

void Consumer::rewind(const GroupPartition& partition) {
  const Stage stage = assigned_.at(partition).stage;
  if (stage != Stage::deciding && stage != Stage::halted) restart(partition);
}

void Consumer::advance(const GroupPartition& partition, Assigned& state) {
  if (state.stage != Stage::unpositioned && state.stage != Stage::unverified && state.stage != Stage::fetching) return;
  TopicWatch& topic = topics_.at(partition.topic);
  if (!topic.is_settled()) return request_topic_check();
  if (topic.state() == TopicWatch::State::exists) {
    buffer_.adopt_topic_id(partition, topic.id());
    if (state.told == TopicEvent::Kind::deleted) state.told.reset();
  }
  const FetchPosition position = buffer_.delivered(partition);
  const Uuid& id = position.topic_id;
  // An id that was never seen here may be newer than the metadata.
  const bool is_foreign = !id.is_zero() && id != topic.id() && !topic.is_replaced(id);
  const bool can_compare = topic.state() == TopicWatch::State::missing || !topic.id().is_zero();
  if (is_foreign && can_compare && topic.confirmed() < state.since + TopicWatch::confirmation_time)
    return request_topic_check();
  if (topic.state() == TopicWatch::State::missing) {
    if ((topic.has_existed() || !id.is_zero()) && state.told != TopicEvent::Kind::deleted)
      return announce({.kind = TopicEvent::Kind::deleted, .partition = partition});
    return request_topic_check();
  }
  const bool is_recreated = can_compare && id != topic.id();
  if (is_recreated) topic.mark_replaced(id, now());
  // Without a position, the group may have an offset in the new topic: see start_at().
  if (is_recreated && (state.stage != Stage::unpositioned || !topic.has_partition(partition.index)))
    return announce(
        {.kind = TopicEvent::Kind::recreated, .partition = partition, .next = {.offset = 0, .topic_id = topic.id()}});
  if (!topic.has_partition(partition.index)) return request_topic_check();
  if (state.stage == Stage::unpositioned) changed_.notify();
  if (state.stage == Stage::unverified) fetch_from(partition, position);
}

void Consumer::fetch_from(const GroupPartition& partition, FetchPosition position) {
  assigned_.at(partition).stage = Stage::fetching;
  const TopicWatch& topic = topics_.at(partition.topic);
  position.topic_id = topic.id();
  const bool is_start = position.offset == 0 && topic.was_recreated();
  const FetchOptions::Reset reset = is_start ? FetchOptions::Reset::earliest : options_.fetch.reset;
  if (paused_.contains(partition)) return fetcher_.assign_paused(partition, position, reset);
  fetcher_.assign(partition, position, reset);
}

// Only a definite "never committed" applies the reset policy.
void Consumer::start_at(const GroupPartition& partition, const CommittedOffset& committed) {
  const TopicWatch& topic = topics_.at(partition.topic);
  const bool is_committed = committed.offset != no_offset;
  const FetchPosition next{is_committed ? committed.offset : 0, is_committed ? committed.leader_epoch : no_epoch,
                           topic.id()};
  if (!topic.id().is_zero() && buffer_.delivered(partition).topic_id != topic.id()) {
    announce({.kind = TopicEvent::Kind::recreated, .partition = partition, .next = next});
  } else if (is_committed) {
    buffer_.seek(partition, next);
    // Without a member, it is committed again so that it does not expire.
    if (member_ != nullptr) buffer_.mark_committed(partition, next);
    fetch_from(partition, next);
  } else if (topic.was_recreated()) {
    // The deletion took the group's offsets. auto.offset.reset=latest would skip the new topic's first records.
    const auto released = released_.find(partition);
    const bool is_known = released != released_.end() && released->second.position.topic_id == topic.id();
    announce({.kind = is_known ? TopicEvent::Kind::offset_missing : TopicEvent::Kind::recreated,
              .partition = partition,
              .next = next});
  } else if (options_.fetch.reset != FetchOptions::Reset::none) {
    fetch_from(partition, {});
  } else if (coordinator_ != nullptr && should_tell(partition, TopicEvent::Kind::offset_missing)) {
    announce({.kind = TopicEvent::Kind::offset_missing, .partition = partition});
  } else {
    buffer_.push_error(
        partition,
        {.kind = ConsumerError::Kind::no_offset,
         .text = to_text(partition) + " has no committed offset, and auto.offset.reset=none: seek to a start offset"});
  }
}

void Consumer::handle_jump(const PositionJump& jump) {
  using enum PositionJump::Cause;
  const GroupPartition& partition = jump.partition;
  if (jump.cause == no_position && (!reports_topic_events_ || coordinator_ == nullptr))
    return buffer_.push_position(partition, jump.to);
  const auto kind = jump.cause == no_position    ? TopicEvent::Kind::offset_missing
                    : jump.cause == before_start ? TopicEvent::Kind::records_removed
                                                 : TopicEvent::Kind::log_truncated;
  if (jump.to.offset != no_offset || should_tell(partition, kind))
    return announce({.kind = kind, .partition = partition, .next = jump.to});
  ConsumerError error =
      ConsumerError::of(ClientError::of(api::ErrorCode::offset_out_of_range),
                        fmt::format("Fetching from {} at offset {}", to_text(partition), jump.offset));
  if (jump.cause == diverged) {
    error.kind = ConsumerError::Kind::truncated;
    error.text = fmt::format(
        "The log of {} was truncated: it diverges at offset {} from the records that were already read, and "
        "auto.offset.reset=none",
        to_text(partition), jump.offset);
  }
  buffer_.push_error(partition, std::move(error));
}

bool Consumer::should_tell(const GroupPartition& partition, TopicEvent::Kind kind) const {
  return reports_topic_events_ && assigned_.at(partition).told != kind;
}

void Consumer::announce(TopicEvent event) {
  event.partition_count = partition_count_of(event.partition.topic);
  assigned_.at(event.partition).stage = Stage::announced;
  fetcher_.unassign(event.partition.topic, event.partition.index);
  buffer_.push_event(std::move(event));
}

std::int32_t Consumer::partition_count_of(const std::string& name) const {
  const TopicWatch& topic = topics_.at(name);
  return topic.state() == TopicWatch::State::exists ? topic.partition_count() : 0;
}

void Consumer::announce_released(const std::string& name, const TopicWatch& topic) {
  for (auto each = released_.lower_bound({name, 0}); each != released_.end() && each->first.topic == name; ++each) {
    auto& [partition, released] = *each;
    if (assigned_.contains(partition) || now() > released.at + revocation_lead_max) continue;
    const bool is_deleted = topic.state() == TopicWatch::State::missing && topic.has_existed();
    const bool is_gone = topic.state() == TopicWatch::State::exists && !topic.has_partition(partition.index) &&
                         topic.is_replaced(released.position.topic_id);
    const auto kind = is_deleted ? TopicEvent::Kind::deleted : TopicEvent::Kind::recreated;
    if ((!is_deleted && !is_gone) || std::exchange(released.told, kind) == kind) continue;
    queue_notice({.kind = kind,
                  .partition = partition,
                  .position = released.position,
                  .next = {.topic_id = topic.id()},
                  .partition_count = partition_count_of(name)});
  }
}

void Consumer::queue_notice(TopicEvent event) {
  if (!reports_topic_events_) return;
  const auto queued = std::ranges::find_if(notices_, [&](const TopicEvent& each) {
    const bool is_per_topic = event.kind == TopicEvent::Kind::partitions_added;
    return each.kind == event.kind && each.partition.topic == event.partition.topic &&
           (is_per_topic || each.partition.index == event.partition.index);
  });
  if (queued == notices_.end()) {
    notices_.push_back(std::move(event));
  } else {
    queued->partition.index = std::min(queued->partition.index, event.partition.index);
    queued->partition_count = event.partition_count;
  }
}

ConsumerEvent Consumer::begin_decision(TopicEvent event) {
  event.position = buffer_.discard(event.partition);
  if (const auto released = released_.find(event.partition); event.position.offset == no_offset &&
                                                             released != released_.end() &&
                                                             event.kind != TopicEvent::Kind::offset_missing)
    event.position = released->second.position;
  Assigned& state = assigned_.at(event.partition);
  state.stage = Stage::deciding;
  if (event.next.offset == no_offset) state.told = event.kind;
  if (event.kind == TopicEvent::Kind::recreated) {
    state.announced_id = event.next.topic_id;
    Offset& old_end = old_ends_[event.partition];
    old_end = std::max(old_end, event.position.offset);
  }
  deciding_ = event;
  if (reports_topic_events_) return {.kind = ConsumerEvent::Kind::topic, .topic = std::move(event)};
  decide(Decision::proceed);
  return {};
}

void Consumer::decide(Decision decision) {
  const std::optional<TopicEvent> event = std::exchange(deciding_, std::nullopt);
  const auto found = event ? assigned_.find(event->partition) : assigned_.end();
  if (event && found != assigned_.end()) {
    auto& [partition, state] = *found;
    if (decision == Decision::halt) {
      buffer_.discard(partition);
      fetcher_.unassign(partition.topic, partition.index);
      state.stage = Stage::halted;
    } else if (state.stage == Stage::deciding) {
      if (decision == Decision::repeat) state.told.reset();
      if (decision == Decision::proceed && event->next.offset != no_offset) buffer_.seek(partition, event->next);
      state.announced_id = {};
      restart(partition);
    }
  }
  publish();
}

ConsumerResult<void> Consumer::seek(const GroupPartition& partition, Offset offset, Uuid topic_id) {
  HW_TRY(check_assigned({partition}));
  if (offset < 0) return std::unexpected(ConsumerError::usage(fmt::format("{} is not an offset", offset)));
  Assigned& state = assigned_.at(partition);
  if (topic_id.is_zero()) topic_id = state.announced_id;
  if (topic_id.is_zero()) topic_id = buffer_.delivered(partition).topic_id;
  state.announced_id = {};
  if (state.told != TopicEvent::Kind::deleted) state.told.reset();
  buffer_.seek(partition, {.offset = offset, .topic_id = topic_id});
  restart(partition);
  publish();
  return {};
}

ConsumerResult<void> Consumer::pause(const GroupPartitions& partitions) {
  HW_TRY(check_assigned(partitions));
  // Its batches would otherwise fill the buffer and stall the other partitions.
  for (const GroupPartition& partition : partitions)
    if (paused_.insert(partition).second) rewind(partition);
  publish();
  return {};
}

ConsumerResult<void> Consumer::resume(const GroupPartitions& partitions) {
  HW_TRY(check_assigned(partitions));
  for (const GroupPartition& partition : partitions)
    if (paused_.erase(partition) > 0) fetcher_.resume(partition.topic, partition.index);
  return {};
}

ConsumerResult<void> Consumer::check_assigned(const GroupPartitions& partitions) const {
  for (const GroupPartition& partition : partitions)
    if (!assigned_.contains(partition))
      return std::unexpected(ConsumerError::usage(to_text(partition) + " is not assigned to this consumer"));
  return {};
}

}  // namespace highwater::client
