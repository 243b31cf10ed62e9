#include <fmt/format.h>

#include "client/consumer/group_assignment.h"
#include "protocol/messages/consumer_group_describe_request.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "protocol/messages/describe_groups_request.h"
#include "protocol/messages/describe_groups_response.h"
#include "tools/questions/coordinators.h"
#include "tools/questions/groups.h"

namespace highwater::tools {
namespace {

constexpr std::int8_t member_of_consumer_protocol = 1;

std::optional<std::string> text_of(const std::optional<wire::Text>& text) {
  return text ? std::optional(text->str()) : std::nullopt;
}

PartitionNames partitions_of(const messages::consumer_group_describe_response_parts::Assignment& assignment) {
  PartitionNames partitions;
  for (const auto& topic : assignment.topic_partitions)
    for (const std::int32_t index : topic.partitions) partitions.insert({topic.topic_name.str(), index});
  return partitions;
}

template <class Response>
std::int16_t code_of(const Response& value) {
  return value.groups.empty() ? std::int16_t{0} : value.groups.front().error_code;
}

// With KIP-848's protocol. GROUP_ID_NOT_FOUND also means that it is a group of the classic one.
Outcome<GroupDescription> describe_modern(Session& session, const std::string& group) {
  messages::ConsumerGroupDescribeRequest request;
  request.group_ids.push_back(wire::Text(group));
  const auto answer = ask_coordinator<messages::ConsumerGroupDescribeResponse>(
      session, group, request, "describeConsumerGroups",
      [](const messages::ConsumerGroupDescribeResponse& value) { return code_of(value); });
  if (!answer) return std::unexpected(answer.error());
  if (answer->reply.value.groups.empty()) return std::unexpected(refused_by_broker(api::ErrorCode::group_id_not_found));
  const auto& found = answer->reply.value.groups.front();
  const api::ErrorCode code = api::error_from_wire(found.error_code);
  if (code != api::ErrorCode::none) return std::unexpected(refused_by_broker(code, found.error_message));
  GroupDescription description{.state = found.group_state.str(),
                               .assignor = found.assignor_name.str(),
                               .members = {},
                               .coordinator = answer->coordinator,
                               .epoch = found.group_epoch,
                               .target_epoch = found.assignment_epoch};
  for (const auto& member : found.members)
    description.members.push_back(
        {.id = member.member_id.str(),
         .instance_id = text_of(member.instance_id),
         .client_id = member.client_id.str(),
         .host = member.client_host.str(),
         .assignment = partitions_of(member.assignment),
         .epoch = member.member_epoch,
         .target = partitions_of(member.target_assignment),
         .speaks_consumer_protocol =
             member.member_type < 0 ? std::nullopt : std::optional(member.member_type == member_of_consumer_protocol)});
  return description;
}

Outcome<GroupDescription> describe_classic(Session& session, const std::string& group, const Refusal& before) {
  messages::DescribeGroupsRequest request;
  request.groups.push_back(wire::Text(group));
  const auto answer = ask_coordinator<messages::DescribeGroupsResponse>(
      session, group, request, "describeConsumerGroups",
      [](const messages::DescribeGroupsResponse& value) { return code_of(value); });
  if (!answer) return std::unexpected(answer.error());
  if (answer->reply.value.groups.empty()) return std::unexpected(before);
  const auto& found = answer->reply.value.groups.front();
  const api::ErrorCode code = api::error_from_wire(found.error_code);
  if (code == api::ErrorCode::group_id_not_found && before.code == code) return std::unexpected(before);
  if (code != api::ErrorCode::none) return std::unexpected(refused_by_broker(code, found.error_message));
  const std::string protocol = found.protocol_type.str();
  if (!protocol.empty() && protocol != "consumer")
    return thrown("java.lang.IllegalArgumentException",
                  fmt::format("GroupId {} is not a consumer group ({}).", group, protocol));
  GroupDescription description{.state = found.group_state.str(),
                               .assignor = found.protocol_data.str(),
                               .members = {},
                               .coordinator = answer->coordinator};
  for (const auto& member : found.members) {
    GroupMember& one = description.members.emplace_back();
    one.id = member.member_id.str();
    one.instance_id = text_of(member.group_instance_id);
    one.client_id = member.client_id.str();
    one.host = member.client_host.str();
    if (const auto assignment = client::decode_assignment(member.member_assignment.view()))
      for (const client::GroupPartition& partition : *assignment)
        one.assignment.insert({partition.topic, partition.index});
  }
  return description;
}

}  // namespace

Outcome<GroupDescription> describe_group(Session& session, const std::string& group) {
  Outcome<GroupDescription> modern = describe_modern(session, group);
  if (modern) return modern;
  const bool may_be_classic = modern.error().code == api::ErrorCode::group_id_not_found ||
                              modern.error().code == api::ErrorCode::unsupported_version ||
                              modern.error().type.ends_with(".UnsupportedVersionException");
  return may_be_classic ? describe_classic(session, group, modern.error()) : modern;
}

}  // namespace highwater::tools
