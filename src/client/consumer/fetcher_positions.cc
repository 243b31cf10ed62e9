// What must be known before a partition can be fetched: its leader, and a position that is valid in the leader's log.
#include <algorithm>
#include <functional>
#include <utility>

#include "client/consumer/fetcher.h"
#include "common/link/call.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"

namespace highwater::client {

bool Fetcher::start_lookups() {
  const std::vector<std::string> topics = topics_to_refresh();
  if (!topics.empty() && now() >= next_refresh_) lookups_.spawn(refresh_metadata(topics));
  std::map<NodeId, GroupPartitions> by_leader;
  for (auto& [partition, state] : assigned_) {
    const auto leader = leader_of(partition, state);
    if (!leader) continue;
    // The epochs of a deleted topic mean nothing in a new topic with the same name.
    const Uuid previous_id = std::exchange(state.topic_id, cluster_->topic(partition.topic)->id);
    if (!previous_id.is_zero() && previous_id != state.topic_id) state.position.epoch = no_epoch;
    if (state.position.offset == no_offset || needs_validation(state, *leader))
      by_leader[leader->node].insert(partition);
  }
  for (auto& [node, partitions] : by_leader)
    if (now() >= next_update_[node]) lookups_.spawn(update_positions(node, std::move(partitions)));
  return !topics.empty() || !by_leader.empty();
}

std::vector<std::string> Fetcher::topics_to_refresh() const {
  std::vector<std::string> topics;
  for (const auto& [partition, state] : assigned_) {
    const std::string& topic = partition.topic;
    if (!topics.empty() && topics.back() == topic) continue;
    if (metadata_wanted_ || cluster_->metadata_is_stale(topic) || !leader_of(partition, state)) topics.push_back(topic);
  }
  return topics;
}

bool Fetcher::needs_validation(const PartitionState& state, const PartitionLeader& leader) const {
  return options_.names_leader_epoch && state.position.epoch != no_epoch && state.position.epoch < leader.epoch &&
         state.validated_in != leader.epoch;
}

io::Task<void> Fetcher::refresh_metadata(std::vector<std::string> topics) {
  next_refresh_ = Instant::never();
  metadata_wanted_ = false;
  const ClientResult<void> refreshed = co_await cluster_->refresh(std::move(topics));
  next_refresh_ = now() + options_.backoff;
  results_.has_new_metadata = refreshed.has_value();
  changed_.notify();
  if (!refreshed) co_return report(api::ApiKey::metadata, {}, refreshed.error());
  for (const auto& [partition, state] : assigned_)
    if (cluster_->topic(partition.topic) != nullptr && !cluster_->leader(partition.topic, partition.index))
      report(api::ApiKey::metadata, partition, ClientError::of(missing_leader_error(*cluster_, partition)));
}

io::Task<void> Fetcher::update_positions(NodeId node, GroupPartitions partitions) {
  next_update_[node] = Instant::never();
  GroupPartitions to_validate;
  std::map<FetchOptions::Reset, GroupPartitions> to_reset;
  for (const GroupPartition& partition : partitions) {
    const PartitionState& state = assigned_.at(partition);
    (state.position.offset == no_offset ? to_reset[state.reset] : to_validate).insert(partition);
  }
  if (!to_validate.empty()) co_await validate_positions(node, std::move(to_validate));
  for (auto& [policy, each] : to_reset) co_await reset_positions(std::move(each), policy);
  next_update_[node] = now() + options_.backoff;
  changed_.notify();
}

void Fetcher::begin_reset(const GroupPartition& partition, PartitionState& state) {
  report({FetchProblem::Kind::reset, partition, ClientError::of(api::ErrorCode::offset_out_of_range),
          state.position.offset});
  state.out_of_range = state.position.offset;
  state.position = {.topic_id = state.position.topic_id};
}

void Fetcher::jump(PositionJump jump) {
  if (jump.to.offset == no_offset) {
    assigned_.erase(jump.partition);
  } else {
    PartitionState& state = assigned_.at(jump.partition);
    state.position = jump.to;
    state.out_of_range = no_offset;
  }
  results_.jumps.push_back(std::move(jump));
  changed_.notify();  // before anything is fetched from there
}

io::Task<void> Fetcher::reset_positions(GroupPartitions partitions, FetchOptions::Reset policy) {
  using Reset = FetchOptions::Reset;
  // A partition may be unassigned or assigned again during each request.
  const auto is_waiting = [&](const GroupPartition& partition) {
    const auto state = assigned_.find(partition);
    return state != assigned_.end() && state->second.position.offset == no_offset && state->second.reset == policy;
  };
  std::erase_if(partitions, std::not_fn(is_waiting));
  std::map<GroupPartition, std::pair<Uuid, Offset>> asked;
  const auto question = [](const PartitionState& state) {
    return std::pair(state.position.topic_id, state.out_of_range);
  };
  // The log's start also tells on which side a position is out of range.
  GroupPartitions need_start;
  for (const GroupPartition& partition : partitions) {
    const PartitionState& state = assigned_.at(partition);
    asked[partition] = question(state);
    if (policy == Reset::earliest || policy == Reset::none || state.out_of_range != no_offset)
      need_start.insert(partition);
  }
  const ListedOffsets starts = co_await list_offsets(*cluster_, need_start, earliest_timestamp, options_.isolation);
  ListedOffsets offsets = starts;
  if (policy == Reset::latest || policy == Reset::by_duration)
    offsets = co_await list_offsets(*cluster_, partitions, latest_timestamp, options_.isolation);
  if (policy == Reset::by_duration) {
    // Without a record that recent the position is the log's end. That was read first, so no record falls between.
    const auto since = std::max<std::int64_t>(cluster_->reactor().wall_now().ms - options_.reset_duration_ms, 0);
    const ListedOffsets recent = co_await list_offsets(*cluster_, partitions, since, options_.isolation);
    for (const auto& [partition, offset] : recent)
      if (!offset || *offset != no_offset) offsets[partition] = offset;
  }
  for (const auto& [partition, offset] : offsets) {
    if (!is_waiting(partition) || question(assigned_.at(partition)) != asked.at(partition)) continue;
    const ClientResult<Offset>& start = starts.contains(partition) ? starts.at(partition) : offset;
    if (!offset || !start) {
      report(api::ApiKey::list_offsets, partition, offset ? start.error() : offset.error());
    } else if (*offset >= 0) {
      using enum PositionJump::Cause;
      const auto& [topic_id, former] = asked.at(partition);
      jump({.cause = former == no_offset ? no_position
                     : former < *start   ? before_start
                                         : beyond_end,
            .partition = partition,
            .offset = former,
            .to = {.offset = policy == Reset::none ? no_offset : *offset, .topic_id = topic_id}});
    }
  }
}

io::Task<void> Fetcher::validate_positions(NodeId node, GroupPartitions partitions) {
  constexpr api::ApiKey key = api::ApiKey::offset_for_leader_epoch;
  struct Sent {
    FetchPosition position;
    Epoch leader_epoch;
  };
  std::map<GroupPartition, Sent> sent;
  messages::OffsetForLeaderEpochRequest request;
  request.replica_id = no_node;
  for (const GroupPartition& partition : partitions) {
    const auto leader = cluster_->leader(partition.topic, partition.index);
    if (!leader) continue;
    sent[partition] = {position(partition), leader->epoch};
    if (request.topics.empty() || request.topics.back().topic != partition.topic)
      request.topics.emplace_back().topic = partition.topic;
    request.topics.back().partitions.push_back({.partition = partition.index,
                                                .current_leader_epoch = leader->epoch,
                                                .leader_epoch = position(partition).epoch});
  }
  auto channel = co_await cluster_->channel(node);
  if (!channel) co_return report(key, {}, channel.error());
  const link::CallOptions options;
  auto response = co_await link::call<messages::OffsetForLeaderEpochResponse>(*channel, std::move(request), options);
  if (!response && response.error() != link::LinkError::unsupported)
    co_return report(key, {}, ClientError::of(response.error()));
  std::erase_if(sent, [this](const auto& each) { return position(each.first) != each.second.position; });
  if (!response) {  // a broker without this API cannot validate
    for (const auto& [partition, each] : sent) assigned_.at(partition).validated_in = each.leader_epoch;
    co_return;
  }
  for (const auto& topic : response->value.topics) {
    for (const auto& end : topic.partitions) {
      const GroupPartition partition{topic.topic.str(), end.partition};
      if (!sent.contains(partition) || !assigned_.contains(partition)) continue;
      if (const api::ErrorCode code = api::error_from_wire(end.error_code); code != api::ErrorCode::none) {
        report(key, partition, ClientError::of(code));
        continue;
      }
      PartitionState& state = assigned_.at(partition);
      if (end.end_offset < 0 || end.leader_epoch == no_epoch) {
        // The leader does not know the epoch, so the logs diverge at an unknown offset.
        begin_reset(partition, state);
        continue;
      }
      if (end.end_offset < state.position.offset) {
        report({FetchProblem::Kind::truncated, partition, ClientError::of(api::ErrorCode::offset_out_of_range),
                end.end_offset});
        const bool continues = state.reset != FetchOptions::Reset::none;
        jump({PositionJump::Cause::diverged,
              partition,
              end.end_offset,
              {continues ? end.end_offset : no_offset, end.leader_epoch, state.position.topic_id}});
        if (!continues) continue;
      }
      state.validated_in = sent.at(partition).leader_epoch;
      state.replica = no_node;
    }
  }
}

}  // namespace highwater::client
