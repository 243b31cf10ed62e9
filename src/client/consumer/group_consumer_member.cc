#include "client/consumer/group_consumer_member.h"

#include <algorithm>
#include <utility>

#include "protocol/messages/consumer_group_heartbeat_request.h"

namespace highwater::client {

namespace {

using api::ErrorCode;

constexpr std::int32_t joining_epoch = 0;
constexpr std::int32_t leaving_epoch = -1;
constexpr std::int32_t static_leaving_epoch = -2;  // the place is kept for the same instance id

std::optional<wire::Text> text_of(const std::optional<std::string>& value) {
  if (!value.has_value()) return std::nullopt;
  return wire::Text(*value);
}

}  // namespace

ConsumerGroupMember::ConsumerGroupMember(Cluster& cluster, GroupOptions options)
    : GroupMember(cluster, std::move(options)) {
  // The member makes its id itself (KIP-1082).
  Random& random = cluster.reactor().random();
  const std::uint64_t high = random.next();
  identity_.member_id = Uuid::from_halves(high, random.next()).to_text();
  identity_.generation = joining_epoch;
}

io::Task<GroupChange> ConsumerGroupMember::take_step() {
  messages::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = identity_.member_id;
  request.member_epoch = identity_.generation;
  request.instance_id = text_of(identity_.instance_id);
  if (tells_all_) {
    request.rebalance_timeout_ms = static_cast<std::int32_t>(options_.rebalance_timeout.ms());
    request.subscribed_topic_names.emplace();
    for (const std::string& topic : options_.topics) request.subscribed_topic_names->emplace_back(topic);
    if (!options_.rack.empty()) request.rack_id = wire::Text(options_.rack);
  }
  const GroupPartitions owned = owned_;
  if (tells_all_ || owned != reported_) {
    request.topic_partitions.emplace();
    for (const auto& [id, indexes] : assignment_) {
      const auto name = names_.find(id);
      if (name == names_.end()) continue;  // a topic whose name we do not know yet is not read
      messages::ConsumerGroupHeartbeatRequest::TopicPartitions topic{.topic_id = id, .partitions = {}};
      for (const std::int32_t index : indexes) {
        if (owned.contains({name->second, index})) topic.partitions.push_back(index);
      }
      if (!topic.partitions.empty()) request.topic_partitions->push_back(std::move(topic));
    }
  }
  const link::CallOptions call_options;
  auto answer = co_await coordinator_.ask<messages::ConsumerGroupHeartbeatResponse>(std::move(request), call_options);
  if (!answer.has_value()) {
    tells_all_ = true;
    co_return trouble(answer.error());
  }
  const ErrorCode code = api::error_from_wire(answer->value.error_code);
  if (code != ErrorCode::none) co_return refused(code);
  tells_all_ = false;
  reported_ = owned;
  identity_.generation = answer->value.member_epoch;
  if (answer->value.heartbeat_interval_ms > 0) {
    again_after(Duration::from_ms(answer->value.heartbeat_interval_ms));
  }
  if (answer->value.assignment.has_value()) {
    assignment_.clear();
    for (const auto& topic : answer->value.assignment->topic_partitions) {
      assignment_[topic.topic_id] = topic.partitions;
    }
  }
  GroupPartitions assigned = co_await resolve_assignment();
  GroupChange change = own(std::move(assigned));
  // The coordinator waits for our word before it gives away what was revoked.
  if (owned_ != reported_) again_after({});
  co_return change;
}

io::Task<void> ConsumerGroupMember::keep_alive() {
  if (identity_.generation == joining_epoch) co_return;
  messages::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = identity_.member_id;
  request.member_epoch = identity_.generation;
  request.instance_id = text_of(identity_.instance_id);
  const link::CallOptions call_options;
  auto answer = co_await coordinator_.ask<messages::ConsumerGroupHeartbeatResponse>(std::move(request), call_options);
  // An assignment that came with it is told once more, to the next step.
  tells_all_ = true;
  if (answer.has_value() && answer->value.error_code == 0) identity_.generation = answer->value.member_epoch;
}

GroupChange ConsumerGroupMember::refused(ErrorCode code) {
  coordinator_.heard(code);
  tells_all_ = true;
  const bool fenced = code == ErrorCode::fenced_member_epoch || code == ErrorCode::unknown_member_id ||
                      code == ErrorCode::fenced_instance_id;
  if (!fenced) return trouble(ClientError::of(code));
  identity_.generation = joining_epoch;
  assignment_.clear();
  reported_.clear();
  GroupChange change = lose_all();
  // Another process has our instance id now. Nothing can be done here.
  if (code == ErrorCode::fenced_instance_id) {
    change.trouble = ClientError::of(code);
    again_after(options_.backoff);
  }
  return change;
}

void ConsumerGroupMember::learn_names() {
  for (const std::string& name : options_.topics) {
    const TopicFacts* const facts = cluster_->topic(name);
    if (facts != nullptr && !facts->id.is_zero()) names_[facts->id] = name;
  }
}

io::Task<GroupPartitions> ConsumerGroupMember::resolve_assignment() {
  const auto is_unknown = [this](const auto& assigned) { return !names_.contains(assigned.first); };
  if (std::ranges::any_of(assignment_, is_unknown)) {
    co_await cluster_->refresh(options_.topics);
    learn_names();
  }
  GroupPartitions partitions;
  for (const auto& [id, indexes] : assignment_) {
    const auto name = names_.find(id);
    if (name == names_.end()) continue;
    for (const std::int32_t index : indexes) partitions.insert({name->second, index});
  }
  co_return partitions;
}

io::Task<ClientResult<void>> ConsumerGroupMember::leave() {
  const bool was_joined = identity_.generation != joining_epoch;
  messages::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = identity_.member_id;
  request.member_epoch = identity_.instance_id.has_value() ? static_leaving_epoch : leaving_epoch;
  request.instance_id = text_of(identity_.instance_id);
  owned_.clear();
  reported_.clear();
  assignment_.clear();
  identity_.generation = joining_epoch;
  tells_all_ = true;
  if (!was_joined) co_return ClientResult<void>{};
  const link::CallOptions call_options;
  auto answer = co_await coordinator_.ask<messages::ConsumerGroupHeartbeatResponse>(std::move(request), call_options);
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  const ErrorCode code = api::error_from_wire(answer->value.error_code);
  coordinator_.heard(code);
  if (code != ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  co_return ClientResult<void>{};
}

}  // namespace highwater::client
