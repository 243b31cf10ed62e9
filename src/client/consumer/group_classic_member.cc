#include "client/consumer/group_classic_member.h"

#include <set>
#include <utility>

#include "protocol/messages/describe_groups_request.h"
#include "protocol/messages/describe_groups_response.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_request.h"
#include "protocol/messages/leave_group_request.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/sync_group_request.h"
#include "protocol/messages/sync_group_response.h"

namespace highwater::client {

namespace {

using api::ErrorCode;

constexpr const char* protocol_type = "consumer";
constexpr const char* range_name = "range";
constexpr const char* cooperative_name = "cooperative-sticky";
// A join is answered when the last member has come or its time is over; then the answer travels.
constexpr Duration join_slack = Duration::from_seconds(5);

std::optional<wire::Text> text_of(const std::optional<std::string>& value) {
  if (!value.has_value()) return std::nullopt;
  return wire::Text(*value);
}

// Nothing when somebody's subscription cannot be read.
std::optional<std::vector<Subscriber>> subscribers_of(const messages::JoinGroupResponse& joined) {
  std::vector<Subscriber> subscribers;
  for (const auto& member : joined.members) {
    auto subscription = decode_subscription(member.metadata.view());
    if (!subscription.has_value()) return std::nullopt;
    std::optional<std::string> instance_id;
    if (member.group_instance_id.has_value()) instance_id = member.group_instance_id->str();
    subscribers.push_back({member.member_id.str(), std::move(instance_id), std::move(*subscription)});
  }
  return subscribers;
}

}  // namespace

io::Task<GroupChange> ClassicGroupMember::take_step() {
  GroupChange change;
  if (!joined_) {
    change = co_await join();
    co_return change;
  }
  if (cluster_->reactor().now() >= next_look_) {
    const PartitionCounts before = counts_;
    std::vector<std::string> topics;
    for (const auto& [topic, count] : before) topics.push_back(topic);
    const ClientResult<void> counted = co_await count_partitions(topics);
    if (counted.has_value() && counts_ != before) co_return rejoin();
    if (counted.has_value() && is_inherited_) {
      const ClientResult<bool> current = co_await is_assignment_current();
      if (current.has_value() && !*current) co_return rejoin();
      if (current.has_value()) {
        is_inherited_ = false;
      } else {
        next_look_ = cluster_->reactor().now();  // asks again with the next heartbeat
      }
    }
  }
  change = co_await heartbeat();
  co_return change;
}

GroupChange ClassicGroupMember::rejoin() {
  joined_ = false;
  again_after({});
  GroupChange change = gives_up_all() ? own({}) : GroupChange();
  change.joins_anew = true;
  return change;
}

// What every answer means that says no.
GroupChange ClassicGroupMember::refused(ErrorCode code) {
  coordinator_.heard(code);
  if (code == ErrorCode::rebalance_in_progress) return rejoin();
  const bool is_fenced = code == ErrorCode::fenced_instance_id;  // another process has our instance id now
  if (code == ErrorCode::unknown_member_id || is_fenced) identity_.member_id.clear();
  if (code != ErrorCode::unknown_member_id && code != ErrorCode::illegal_generation && !is_fenced) {
    return trouble(ClientError::of(code));
  }
  identity_.generation = -1;
  assigned_in_ = -1;
  joined_ = false;
  GroupChange change = lose_all();
  if (is_fenced) {
    change.trouble = ClientError::of(code);
    again_after(options_.backoff);
  }
  return change;
}

messages::HeartbeatRequest ClassicGroupMember::heartbeat_request() const {
  messages::HeartbeatRequest request;
  request.group_id = options_.group;
  request.generation_id = identity_.generation;
  request.member_id = identity_.member_id;
  request.group_instance_id = text_of(identity_.instance_id);
  return request;
}

io::Task<void> ClassicGroupMember::keep_alive() {
  if (identity_.generation < 0) co_return;
  messages::HeartbeatRequest request = heartbeat_request();
  const link::CallOptions call_options;
  // The next step hears the same answer, and acts on it.
  co_await coordinator_.ask<messages::HeartbeatResponse>(std::move(request), call_options);
}

io::Task<GroupChange> ClassicGroupMember::heartbeat() {
  messages::HeartbeatRequest request = heartbeat_request();
  const link::CallOptions call_options;
  auto answer = co_await coordinator_.ask<messages::HeartbeatResponse>(std::move(request), call_options);
  if (!answer.has_value()) co_return trouble(answer.error());
  const ErrorCode code = api::error_from_wire(answer->value.error_code);
  if (code != ErrorCode::none) co_return refused(code);
  co_return GroupChange();
}

io::Task<GroupChange> ClassicGroupMember::join() {
  messages::JoinGroupRequest request;
  request.group_id = options_.group;
  request.session_timeout_ms = static_cast<std::int32_t>(options_.session_timeout.ms());
  request.rebalance_timeout_ms = static_cast<std::int32_t>(options_.rebalance_timeout.ms());
  request.member_id = identity_.member_id;
  request.group_instance_id = text_of(identity_.instance_id);
  request.protocol_type = protocol_type;
  const Subscription subscription{.topics = options_.topics, .owned = owned_, .generation = assigned_in_};
  request.protocols.push_back(
      {.name = gives_up_all() ? range_name : cooperative_name, .metadata = encode_subscription(subscription)});
  const link::CallOptions call_options{.extra_time = options_.rebalance_timeout + join_slack};
  auto answer = co_await coordinator_.ask<messages::JoinGroupResponse>(std::move(request), call_options);
  if (!answer.has_value()) co_return trouble(answer.error());
  const ErrorCode code = api::error_from_wire(answer->value.error_code);
  if (code == ErrorCode::member_id_required) {
    identity_.member_id = answer->value.member_id.str();
    again_after({});
    co_return GroupChange();
  }
  if (code != ErrorCode::none) co_return refused(code);
  identity_.member_id = answer->value.member_id.str();
  identity_.generation = answer->value.generation_id;
  GroupChange change = co_await sync(std::move(answer->value));
  co_return change;
}

io::Task<GroupChange> ClassicGroupMember::sync(messages::JoinGroupResponse joined) {
  messages::SyncGroupRequest request;
  request.group_id = options_.group;
  request.generation_id = identity_.generation;
  request.member_id = identity_.member_id;
  request.group_instance_id = text_of(identity_.instance_id);
  request.protocol_type = joined.protocol_type;
  request.protocol_name = joined.protocol_name;
  next_look_ = Instant::never();
  is_inherited_ = joined.leader == identity_.member_id && joined.skip_assignment;
  if (joined.leader == identity_.member_id) {
    const auto subscribers = subscribers_of(joined);
    if (!subscribers.has_value()) co_return trouble(ClientError::of(link::LinkError::malformed));
    std::set<std::string> topics;
    for (const Subscriber& each : *subscribers) {
      topics.insert(each.subscription.topics.begin(), each.subscription.topics.end());
    }
    const std::vector<std::string> wanted(topics.begin(), topics.end());
    const ClientResult<void> counted = co_await count_partitions(wanted);
    if (!counted.has_value()) co_return trouble(counted.error());
    const GroupAssignment assignment =
        gives_up_all() ? assign_ranges(*subscribers, counts_) : assign_cooperatively(*subscribers, counts_);
    for (const auto& [member, partitions] : assignment) {
      if (joined.skip_assignment) break;
      request.assignments.push_back({.member_id = wire::Text(member), .assignment = encode_assignment(partitions)});
    }
  }
  const link::CallOptions call_options{.extra_time = options_.rebalance_timeout + join_slack};
  auto answer = co_await coordinator_.ask<messages::SyncGroupResponse>(std::move(request), call_options);
  if (!answer.has_value()) co_return trouble(answer.error());
  const ErrorCode code = api::error_from_wire(answer->value.error_code);
  if (code != ErrorCode::none) co_return refused(code);
  auto assigned = decode_assignment(answer->value.assignment.view());
  if (!assigned.has_value()) co_return trouble(ClientError::of(link::LinkError::malformed));
  joined_ = true;
  assigned_in_ = identity_.generation;
  GroupChange change = own(std::move(*assigned));
  // What was taken from us can be given to others once we have joined without it.
  if (!change.revoked.empty()) {
    joined_ = false;
    again_after({});
  } else {
    again_after(options_.heartbeat_interval);
  }
  if (is_inherited_) next_look_ = cluster_->reactor().now();
  co_return change;
}

io::Task<ClientResult<bool>> ClassicGroupMember::is_assignment_current() {
  messages::DescribeGroupsRequest request;
  request.groups.emplace_back(options_.group);
  const link::CallOptions call_options;
  auto answer = co_await coordinator_.ask<messages::DescribeGroupsResponse>(std::move(request), call_options);
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  if (answer->value.groups.size() != 1) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  const auto& group = answer->value.groups[0];
  const ErrorCode code = api::error_from_wire(group.error_code);
  coordinator_.heard(code);
  if (code != ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  if (group.group_state != "Stable") co_return true;  // the leader is about to assign anew
  GroupPartitions assigned;
  for (const auto& member : group.members) {
    const auto partitions = decode_assignment(member.member_assignment.view());
    if (!partitions.has_value()) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
    assigned.insert(partitions->begin(), partitions->end());
  }
  GroupPartitions all;
  for (const auto& [topic, count] : counts_) {
    for (std::int32_t index = 0; index < count; ++index) all.insert({topic, index});
  }
  co_return assigned == all;
}

io::Task<ClientResult<void>> ClassicGroupMember::count_partitions(std::vector<std::string> topics) {
  const ClientResult<void> refreshed = co_await cluster_->refresh(topics);
  if (!refreshed.has_value()) co_return refreshed;
  next_look_ = cluster_->reactor().now() + options_.metadata_age_max;
  counts_.clear();
  for (const std::string& topic : topics) {
    const TopicFacts* const facts = cluster_->topic(topic);
    const bool there = facts != nullptr && facts->error == ErrorCode::none;
    counts_[topic] = there ? static_cast<std::int32_t>(facts->partitions.size()) : 0;
  }
  co_return ClientResult<void>{};
}

io::Task<ClientResult<void>> ClassicGroupMember::leave() {
  joined_ = false;
  owned_.clear();
  if (identity_.member_id.empty() || identity_.instance_id.has_value()) co_return ClientResult<void>{};
  messages::LeaveGroupRequest request;
  request.group_id = options_.group;
  request.members.push_back({.member_id = wire::Text(identity_.member_id),
                             .group_instance_id = {},
                             .reason = wire::Text("the consumer closes")});
  identity_.member_id.clear();
  identity_.generation = -1;
  const link::CallOptions call_options;
  auto answer = co_await coordinator_.ask<messages::LeaveGroupResponse>(std::move(request), call_options);
  if (!answer.has_value()) co_return std::unexpected(answer.error());
  ErrorCode code = api::error_from_wire(answer->value.error_code);
  if (code == ErrorCode::none && answer->value.members.size() == 1) {
    code = api::error_from_wire(answer->value.members[0].error_code);
  }
  coordinator_.heard(code);
  if (code != ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  co_return ClientResult<void>{};
}

}  // namespace highwater::client
