#include "client/admin/groups.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/consumer/group_assignment.h"
#include "protocol/messages/consumer_group_describe_request.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "protocol/messages/delete_groups_request.h"
#include "protocol/messages/delete_groups_response.h"
#include "protocol/messages/describe_groups_request.h"
#include "protocol/messages/describe_groups_response.h"
#include "protocol/messages/list_groups_request.h"
#include "protocol/messages/list_groups_response.h"

namespace highwater::client::admin {

namespace {

Partitions assigned_partitions(const auto& assignment) {
  Partitions partitions;
  for (const auto& topic : assignment.topic_partitions)
    for (const std::int32_t index : topic.partitions) partitions.insert({topic.topic_name.str(), index});
  return partitions;
}

Result<GroupDescription> parse_consumer_group(const messages::ConsumerGroupDescribeResponse& response, NodeId node) {
  constexpr std::int8_t consumer_member = 1;
  if (response.groups.size() != 1) return malformed();
  const auto& group = response.groups[0];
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
  return unless_failed(group, std::move(description));
}

Result<GroupDescription> parse_classic_group(const messages::DescribeGroupsResponse& response, NodeId node) {
  if (response.groups.size() != 1) return malformed();
  const auto& group = response.groups[0];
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
  const Target target = Target::group_coordinator(group);
  const messages::ConsumerGroupDescribeRequest request{.group_ids = {wire::Text(group)}};
  auto consumer = co_await call<messages::ConsumerGroupDescribeResponse, GroupDescription>(client, target, request,
                                                                                           parse_consumer_group);
  if (consumer) co_return consumer;
  const Error& error = consumer.error();
  const bool not_found = error.is(api::ErrorCode::group_id_not_found);
  if (!not_found && !error.is_unsupported() && !error.is(api::ErrorCode::unsupported_version)) co_return consumer;
  const messages::DescribeGroupsRequest fallback{.groups = {wire::Text(group)}};
  auto classic =
      co_await call<messages::DescribeGroupsResponse, GroupDescription>(client, target, fallback, parse_classic_group);
  // The first message says if the group exists with another type.
  if (not_found && !classic && classic.error().is(api::ErrorCode::group_id_not_found)) co_return consumer;
  co_return classic;
}

io::Task<Status> delete_group(Client client, const std::string& group) {
  const messages::DeleteGroupsRequest request{.groups_names = {wire::Text(group)}};
  const auto parse = [](const auto& response, NodeId) { return status_of_single(response.results); };
  return call<messages::DeleteGroupsResponse>(client, Target::group_coordinator(group), request, parse);
}

}  // namespace highwater::client::admin
