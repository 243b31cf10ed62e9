#include "client/consumer/group_consumer_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/protocol/messages/consumer_group_heartbeat_request.h"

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
  if (std::exchange(resubscribed_, false)) send_full_ = true;
  if (send_full_) {
    if (!options_.remote_assignor.empty()) request.server_assignor = wire::Text(options_.remote_assignor);
    request.rebalance_timeout_ms = static_cast<std::int32_t>(options_.rebalance_timeout.ms());
    request.subscribed_topic_names.emplace();
    for (const std::string& topic : options_.topics) request.subscribed_topic_names->emplace_back(topic);
    if (!options_.rack.empty()) request.rack_id = wire::Text(options_.rack);
  }
  const GroupPartitions owned = owned_;
  if (send_full_ || is_reassigned_ || owned != reported_) {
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
  auto response = co_await coordinator_.ask<messages::ConsumerGroupHeartbeatResponse>(std::move(request), call_options);
  if (!response.has_value()) co_return handle_error(response.error());
  const ErrorCode code = api::error_from_wire(response->value.error_code);
  if (code != ErrorCode::none)
    co_return handle_error(ClientError::of(code), response->value.error_message.value_or("").view());
  send_full_ = false;
  is_reassigned_ = false;
  reported_ = owned;
  identity_.generation = response->value.member_epoch;
  if (response->value.heartbeat_interval_ms > 0) {
    options_.heartbeat_interval = Duration::from_ms(response->value.heartbeat_interval_ms);
    step_after(options_.heartbeat_interval);
  }
  if (response->value.assignment.has_value()) {
    const auto before = std::exchange(assignment_, {});
    for (const auto& topic : response->value.assignment->topic_partitions) {
      assignment_[topic.topic_id] = topic.partitions;
    }
    is_reassigned_ = assignment_ != before;
    std::erase_if(names_, [this](const auto& each) { return !assignment_.contains(each.first); });
  }
  GroupPartitions assigned = co_await resolve_assignment();
  GroupChange change = own(std::move(assigned));
  // The coordinator waits for our word before it gives away what was revoked.
  if (is_reassigned_ || owned_ != reported_) step_after({});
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
  auto response = co_await coordinator_.ask<messages::ConsumerGroupHeartbeatResponse>(std::move(request), call_options);
  // An assignment that came with it is told once more, to the next step.
  send_full_ = true;
  if (response.has_value()) coordinator_.heard(api::error_from_wire(response->value.error_code));
  if (response.has_value() && response->value.error_code == 0) identity_.generation = response->value.member_epoch;
}

GroupChange ConsumerGroupMember::handle_error(const ClientError& error, std::string_view message) {
  coordinator_.heard(error.code);
  send_full_ = true;
  const ErrorAction action = classify(api::ApiKey::consumer_group_heartbeat, error);
  if (action == ErrorAction::rejoin || action == ErrorAction::fatal) {
    identity_.generation = joining_epoch;
    assignment_.clear();
    reported_.clear();
  }
  if (action == ErrorAction::rejoin) return lose_all();
  std::string attempted = fmt::format("Sending a heartbeat to group '{}' with group.protocol=consumer", options_.group);
  if (!message.empty()) attempted += fmt::format(" ({})", message);
  return fail({action, ConsumerError::of(error, std::move(attempted))});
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
  send_full_ = true;
  if (!was_joined) co_return ClientResult<void>{};
  const link::CallOptions call_options;
  auto response = co_await coordinator_.ask<messages::ConsumerGroupHeartbeatResponse>(std::move(request), call_options);
  if (!response.has_value()) co_return std::unexpected(response.error());
  const ErrorCode code = api::error_from_wire(response->value.error_code);
  coordinator_.heard(code);
  if (code != ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  co_return ClientResult<void>{};
}

}  // namespace highwater::client
