#include "client/consumer/group_classic_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/protocol/messages/describe_groups_request.h"
#include "common/protocol/messages/describe_groups_response.h"

namespace highwater::client {

using api::ErrorCode;

io::Task<GroupChange> ClassicGroupMember::take_step() {
  if (std::exchange(resubscribed_, false) && joined_) co_return rejoin();
  if (!joined_) {
    GroupChange change = co_await join();
    co_return change;
  }
  if (cluster_->reactor().now() >= next_count_ || are_counts_outdated()) {
    const bool changed = co_await have_partitions_changed();
    if (changed) co_return rejoin();
  }
  const GroupResult<void> result = co_await membership_.heartbeat();
  co_return result ? GroupChange() : handle_error(result.error());
}

GroupChange ClassicGroupMember::rejoin() {
  joined_ = false;
  step_after({});
  const bool is_cooperative = std::ranges::all_of(options_.assignors, &Assignor::is_cooperative);
  GroupChange change = is_cooperative ? GroupChange() : own({});
  change.must_rejoin = true;
  return change;
}

GroupChange ClassicGroupMember::handle_error(GroupError error) {
  if (error.action != ErrorAction::rejoin) return fail(std::move(error));
  if (identity_.generation >= 0) return rejoin();
  joined_ = false;
  assigned_in_ = -1;
  return lose_all();
}

io::Task<void> ClassicGroupMember::keep_alive() {
  // The next step gets the same error, and handles it.
  if (identity_.generation >= 0) (void)co_await membership_.keep_alive();
}

std::vector<GroupProtocol::Offer> ClassicGroupMember::offers() {
  const Subscription previous{.topics = options_.topics, .owned = last_assignment_, .generation = assigned_in_};
  Subscription subscription{
      .topics = options_.topics, .owned = owned_, .generation = assigned_in_, .rack = options_.rack};
  std::vector<Offer> offered;
  for (const auto& assignor : options_.assignors) {
    subscription.user_data = assignor->user_data(previous);
    offered.push_back({assignor->name(), std::string(as_text(encode_subscription(subscription).view()))});
  }
  return offered;
}

const Assignor* ClassicGroupMember::assignor_named(const std::string& name) const {
  const auto found = std::ranges::find(options_.assignors, name, &Assignor::name);
  return found == options_.assignors.end() ? nullptr : found->get();
}

GroupError ClassicGroupMember::unreadable(std::string_view what) const {
  return {.error = ConsumerError::of(ClientError::of(ErrorCode::inconsistent_group_protocol),
                                     fmt::format("Reading {} in group '{}'", what, options_.group))};
}

io::Task<GroupChange> ClassicGroupMember::join() {
  next_count_ = Instant::never();
  is_inherited_ = false;
  const GroupResult<Generation> generation = co_await membership_.join(*this);
  if (!generation) co_return handle_error(generation.error());
  const auto assignment = decode_member_assignment(as_bytes(generation->assignment));
  const Assignor* const assignor = assignor_named(generation->protocol);
  if (!assignment || assignor == nullptr) co_return fail(unreadable("the assignment"));
  assigned_in_ = identity_.generation;
  last_assignment_ = assignment->partitions;
  assignor->on_assignment(*assignment, assigned_in_);
  GroupChange change = own(assignment->partitions);
  // Revoked partitions can go to others once this member has joined without them.
  joined_ = change.revoked.empty();
  step_after(joined_ ? options_.heartbeat_interval : Duration{});
  if (is_inherited_) next_count_ = cluster_->reactor().now();
  co_return change;
}

io::Task<GroupResult<GroupProtocol::Assignments>> ClassicGroupMember::assign(JoinedGroup group) {
  const Assignor* const assignor = assignor_named(group.protocol);
  if (assignor == nullptr) co_return std::unexpected(unreadable("protocol " + group.protocol));
  std::vector<Subscriber> subscribers;
  std::set<std::string> topics;
  for (const JoinedGroup::Member& member : group.members) {
    auto subscription = decode_subscription(as_bytes(member.metadata));
    if (!subscription) co_return std::unexpected(unreadable("the subscription of " + member.id));
    topics.insert(subscription->topics.begin(), subscription->topics.end());
    subscribers.push_back({member.id, member.instance_id, std::move(*subscription)});
  }
  const std::vector<std::string> wanted(topics.begin(), topics.end());
  const ClientResult<void> counted = co_await count_partitions(wanted);
  if (!counted)
    co_return std::unexpected(GroupError{classify(api::ApiKey::metadata, counted.error()),
                                         ConsumerError::of(counted.error(), "Looking up the group's topics")});
  is_inherited_ = group.skip_assignment;
  Assignments encoded;
  if (group.skip_assignment) co_return encoded;
  const Result<MemberAssignments> assignments = run_assignor(*assignor, subscribers, counts_);
  if (!assignments) co_return std::unexpected(GroupError{.error = ConsumerError::usage(assignments.error().text)});
  for (const auto& [member, assignment] : *assignments) encoded[member] = as_text(encode_assignment(assignment).view());
  co_return encoded;
}

bool ClassicGroupMember::are_counts_outdated() const {
  return next_count_ != Instant::never() && std::ranges::any_of(counts_, [this](const auto& each) {
           const TopicFacts* const facts = cluster_->topic(each.first);
           return facts != nullptr && std::cmp_not_equal(facts->partitions.size(), each.second);
         });
}

io::Task<bool> ClassicGroupMember::have_partitions_changed() {
  const PartitionCounts before = counts_;
  std::vector<std::string> topics;
  for (const auto& [topic, count] : before) topics.push_back(topic);
  const ClientResult<void> counted = co_await count_partitions(topics);
  if (counts_ != before) co_return true;
  if (!counted || !is_inherited_) co_return false;
  const ClientResult<bool> current = co_await is_assignment_current();
  is_inherited_ = !current.has_value();
  if (is_inherited_) next_count_ = cluster_->reactor().now();  // tries again with the next heartbeat
  co_return current.has_value() && !*current;
}

io::Task<ClientResult<bool>> ClassicGroupMember::is_assignment_current() {
  messages::DescribeGroupsRequest request;
  request.groups.emplace_back(options_.group);
  const link::CallOptions call_options;
  auto response = co_await coordinator_.ask<messages::DescribeGroupsResponse>(std::move(request), call_options);
  if (!response.has_value()) co_return std::unexpected(response.error());
  if (response->value.groups.size() != 1) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  const auto& group = response->value.groups[0];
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
  next_count_ = cluster_->reactor().now() + options_.metadata_age_max;
  counts_.clear();
  for (const std::string& topic : topics) {
    const TopicFacts* const facts = cluster_->topic(topic);
    const bool there = facts != nullptr && facts->error == ErrorCode::none;
    counts_[topic] = there ? static_cast<std::int32_t>(facts->partitions.size()) : 0;
    if (!there) next_count_ = cluster_->reactor().now();  // it may be about to be created
  }
  co_return ClientResult<void>{};
}

io::Task<ClientResult<void>> ClassicGroupMember::leave() {
  joined_ = false;
  owned_.clear();
  assigned_in_ = -1;
  ClientResult<void> left = co_await membership_.leave();
  co_return left;
}

}  // namespace highwater::client
