#include "client/admin/share_groups.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/admin/coordinator_calls.h"
#include "client/admin/group_batches.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/alter_share_group_offsets_response.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/delete_share_group_offsets_response.h"
#include "common/protocol/messages/describe_share_group_offsets_request.h"
#include "common/protocol/messages/describe_share_group_offsets_response.h"
#include "common/protocol/messages/share_group_describe_request.h"
#include "common/protocol/messages/share_group_describe_response.h"

namespace highwater::client::admin {
namespace {

Result<ShareGroupDescription> parse_share_group(const auto& group, NodeId node) {
  ShareGroupDescription description{group.group_state.str(), group.assignor_name.str(), group.group_epoch,
                                    group.assignment_epoch, node};
  for (const auto& member : group.members) {
    description.members.push_back(
        {member.member_id.str(), member.member_epoch, member.client_id.str(), member.client_host.str()});
    for (const auto& topic : member.assignment.topic_partitions)
      for (const std::int32_t index : topic.partitions)
        description.members.back().assignment.insert({topic.topic_name.str(), index});
  }
  std::ranges::sort(description.members, {}, &ShareMemberDescription::id);
  return unless_failed(group, std::move(description));
}

template <class Number>
std::optional<Number> unless_negative(Number number) {
  return number < 0 ? std::nullopt : std::optional(number);
}

Result<ShareGroupOffsets> parse_share_offsets(const auto& group) {
  ShareGroupOffsets offsets;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0) continue;
      SharePartitionOffset& offset = offsets[{topic.topic_name.str(), partition.partition_index}];
      if (partition.start_offset >= 0)
        offset = {partition.start_offset, unless_negative(partition.leader_epoch), unless_negative(partition.lag)};
    }
  }
  return unless_failed(group, std::move(offsets));
}

io::Task<Results<std::string, ShareGroupDescription>> describe_share_groups_on(Client client, NodeId node,
                                                                               const GroupIds& groups) {
  messages::ShareGroupDescribeRequest request;
  request.group_ids.assign(groups.begin(), groups.end());
  const auto parse = [](const auto& group, NodeId from) { return parse_share_group(group, from); };
  return ask_coordinator<messages::ShareGroupDescribeResponse, ShareGroupDescription>(client, node, groups,
                                                                                      std::move(request), parse);
}

io::Task<Results<std::string, ShareGroupOffsets>> list_share_offsets_on(Client client, NodeId node,
                                                                        const GroupIds& groups) {
  messages::DescribeShareGroupOffsetsRequest request;
  for (const std::string& id : groups) {
    request.groups.emplace_back().group_id = id;
    request.groups.back().topics.reset();
  }
  const auto parse = [](const auto& group, NodeId) { return parse_share_offsets(group); };
  return ask_coordinator<messages::DescribeShareGroupOffsetsResponse, ShareGroupOffsets>(client, node, groups,
                                                                                         std::move(request), parse);
}

}  // namespace

io::Task<Results<std::string, ShareGroupDescription>> describe_share_groups(Client client,
                                                                            std::set<std::string> groups) {
  return call_coordinators<ShareGroupDescription>(client, api::ApiKey::share_group_describe, std::move(groups),
                                                  describe_share_groups_on);
}

io::Task<Result<ShareGroupDescription>> describe_share_group(Client client, const std::string& group) {
  return single(describe_share_groups(client, {group}));
}

io::Task<Results<std::string, ShareGroupOffsets>> list_offsets_of_share_groups(Client client,
                                                                               std::set<std::string> groups) {
  return call_coordinators<ShareGroupOffsets>(client, api::ApiKey::describe_share_group_offsets, std::move(groups),
                                              list_share_offsets_on);
}

io::Task<Result<ShareGroupOffsets>> list_share_group_offsets(Client client, const std::string& group) {
  return single(list_offsets_of_share_groups(client, {group}));
}

io::Task<Result<Results<Partition>>> alter_share_group_offsets(Client client, const std::string& group,
                                                               const std::map<Partition, Offset>& starts) {
  messages::AlterShareGroupOffsetsRequest request;
  request.group_id = group;
  Results<Partition> unanswered;
  for (const auto& [partition, start] : starts) {
    if (request.topics.empty() || request.topics.back().topic_name.view() != partition.topic)
      request.topics.emplace_back().topic_name = partition.topic;
    request.topics.back().partitions.push_back({partition.index, start});
    unanswered.emplace(partition, malformed());
  }
  const auto parse = [unanswered](const auto& response, NodeId) {
    Results<Partition> results = unanswered;
    for (const auto& topic : response.responses)
      for (const auto& partition : topic.partitions)
        results[{topic.topic_name.str(), partition.partition_index}] = status_of(partition);
    return unless_failed(response, std::move(results));
  };
  return call<messages::AlterShareGroupOffsetsResponse, Results<Partition>>(client, Target::group_coordinator(group),
                                                                            request, parse);
}

io::Task<Result<Results<std::string>>> delete_share_group_offsets(Client client, const std::string& group,
                                                                  const std::set<std::string>& topics) {
  messages::DeleteShareGroupOffsetsRequest request;
  request.group_id = group;
  for (const std::string& topic : topics) request.topics.emplace_back().topic_name = topic;
  const auto parse = [topics](const auto& response, NodeId) {
    Results<std::string> results;
    for (const auto& topic : response.responses) results[topic.topic_name.str()] = status_of(topic);
    for (const std::string& topic : topics) results.try_emplace(topic, malformed());
    return unless_failed(response, std::move(results));
  };
  return call<messages::DeleteShareGroupOffsetsResponse, Results<std::string>>(client, Target::group_coordinator(group),
                                                                               request, parse);
}

}  // namespace highwater::client::admin
