#include "client/admin/groups.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/admin/coordinator_calls.h"
#include "client/consumer/group_assignment.h"
#include "common/protocol/messages/consumer_group_describe_request.h"
#include "common/protocol/messages/consumer_group_describe_response.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_groups_response.h"
#include "common/protocol/messages/describe_groups_request.h"
#include "common/protocol/messages/describe_groups_response.h"
#include "common/protocol/messages/list_groups_request.h"
#include "common/protocol/messages/list_groups_response.h"

namespace highwater::client::admin {

namespace {

using GroupDescriptions = Results<std::string, GroupDescription>;

Partitions assigned_partitions(const auto& assignment) {
  Partitions partitions;
  for (const auto& topic : assignment.topic_partitions)
    for (const std::int32_t index : topic.partitions) partitions.insert({topic.topic_name.str(), index});
  return partitions;
}

Result<GroupDescription> parse_consumer_group(const auto& group, NodeId node) {
  constexpr std::int8_t consumer_member = 1;
  GroupDescription description{.type = GroupType::consumer,
                               .protocol = "consumer",
                               .state = group.group_state.str(),
                               .assignor = group.assignor_name.str(),
                               .coordinator = node,
                               .epoch = group.group_epoch,
                               .target_epoch = group.assignment_epoch};
  for (const auto& member : group.members)
    description.members.push_back(
        {.id = member.member_id.str(),
         .instance_id = from_wire(member.instance_id),
         .client_id = member.client_id.str(),
         .host = member.client_host.str(),
         .assignment = assigned_partitions(member.assignment),
         .epoch = member.member_epoch,
         .target = assigned_partitions(member.target_assignment),
         .uses_consumer_protocol =
             member.member_type < 0 ? std::nullopt : std::optional(member.member_type == consumer_member)});
  std::ranges::sort(description.members, {}, &MemberDescription::id);
  return unless_failed(group, std::move(description));
}

Result<GroupDescription> parse_classic_group(const auto& group, NodeId node) {
  GroupDescription description{.protocol = group.protocol_type.str(),
                               .state = group.group_state.str(),
                               .assignor = group.protocol_data.str(),
                               .coordinator = node};
  for (const auto& member : group.members) {
    description.members.push_back({.id = member.member_id.str(),
                                   .instance_id = from_wire(member.group_instance_id),
                                   .client_id = member.client_id.str(),
                                   .host = member.client_host.str()});
    if (description.protocol != "consumer") continue;
    if (const auto assignment = decode_assignment(member.member_assignment.view()))
      description.members.back().assignment = *assignment;
  }
  return unless_failed(group, std::move(description));
}

bool is_not_found(const Result<GroupDescription>& group) {
  return !group && group.error().is(api::ErrorCode::group_id_not_found);
}

io::Task<GroupDescriptions> describe_on(Client client, NodeId node, GroupIds groups) {
  messages::ConsumerGroupDescribeRequest request;
  request.group_ids.assign(groups.begin(), groups.end());
  const auto parse = [](const auto& group, NodeId from) { return parse_consumer_group(group, from); };
  auto results = co_await ask_coordinator<messages::ConsumerGroupDescribeResponse, GroupDescription>(
      client, node, groups, request, parse);
  GroupIds others;
  for (const auto& [id, group] : results)
    if (!group && (is_not_found(group) || group.error().is_unsupported() ||
                   group.error().is(api::ErrorCode::unsupported_version)))
      others.insert(id);
  if (others.empty()) co_return results;
  messages::DescribeGroupsRequest fallback;
  fallback.groups.assign(others.begin(), others.end());
  const auto parse_classic = [](const auto& group, NodeId from) { return parse_classic_group(group, from); };
  auto classic = co_await ask_coordinator<messages::DescribeGroupsResponse, GroupDescription>(client, node, others,
                                                                                              fallback, parse_classic);
  // The first message says if the group exists with another type.
  for (auto& [id, group] : classic)
    if (!is_not_found(group) || !is_not_found(results.at(id))) results.at(id) = std::move(group);
  co_return results;
}

}  // namespace

io::Task<Result<std::vector<ListedGroup>>> list_groups(Client client, GroupFilter filter) {
  messages::ListGroupsRequest request;
  request.states_filter.assign(filter.states.begin(), filter.states.end());
  request.types_filter.assign(filter.types.begin(), filter.types.end());
  const auto parse = [](const auto& response, NodeId) {
    std::vector<ListedGroup> listed;
    for (const auto& one : response.groups)
      listed.push_back({one.group_id.str(), one.group_type.str(), one.protocol_type.str(), one.group_state.str()});
    return unless_failed(response, std::move(listed));
  };
  auto groups = co_await call_all_brokers<messages::ListGroupsResponse, ListedGroup>(client, std::move(request), parse);
  if (!groups) co_return groups;
  // Two brokers list a group while its coordinator moves.
  std::ranges::sort(*groups, {}, &ListedGroup::id);
  groups->erase(std::ranges::unique(*groups, {}, &ListedGroup::id).begin(), groups->end());
  co_return groups;
}

io::Task<Result<GroupDescription>> describe_group(Client client, std::string group) {
  return single(describe_groups(client, {std::move(group)}));
}

io::Task<Results<std::string, GroupDescription>> describe_groups(Client client, std::set<std::string> groups) {
  return call_coordinators<GroupDescription>(client, api::ApiKey::describe_groups, std::move(groups), describe_on);
}

io::Task<Status> delete_group(Client client, const std::string& group) {
  const messages::DeleteGroupsRequest request{.groups_names = {wire::Text(group)}};
  const auto parse = [](const auto& response, NodeId) { return status_of_single(response.results); };
  return call<messages::DeleteGroupsResponse>(client, Target::group_coordinator(group), request, parse);
}

}  // namespace highwater::client::admin
