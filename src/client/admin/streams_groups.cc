#include "client/admin/streams_groups.h"

#include <algorithm>

#include "client/admin/call.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/leave_group_response.h"
#include "common/protocol/messages/streams_group_describe_request.h"
#include "common/protocol/messages/streams_group_describe_response.h"

namespace highwater::client::admin {
namespace {

StreamsAssignment parse_streams_assignment(const auto& assignment) {
  const auto parse = [](const auto& list) {
    StreamsTasks tasks;
    for (const auto& entry : list) tasks[entry.subtopology_id.str()] = entry.partitions;
    return tasks;
  };
  return {parse(assignment.active_tasks), parse(assignment.standby_tasks), parse(assignment.warmup_tasks)};
}

Subtopology parse_subtopology(const auto& entry) {
  Subtopology parsed{.id = entry.subtopology_id.str()};
  for (const auto& topic : entry.source_topics) parsed.sources.push_back(topic.str());
  for (const auto& topic : entry.repartition_source_topics) parsed.repartition_sources.push_back(topic.name.str());
  for (const auto& topic : entry.repartition_sink_topics) parsed.repartition_sinks.push_back(topic.str());
  for (const auto& topic : entry.state_changelog_topics) parsed.changelogs.push_back(topic.name.str());
  return parsed;
}

Result<StreamsGroupDescription> parse_streams_group(const messages::StreamsGroupDescribeResponse& response,
                                                    NodeId node) {
  if (response.groups.size() != 1) return malformed();
  const auto& group = response.groups[0];
  StreamsGroupDescription description{group.group_state.str(), group.group_epoch, group.assignment_epoch,
                                      group.topology ? group.topology->epoch : 0, node};
  if (group.topology && group.topology->subtopologies)
    for (const auto& entry : *group.topology->subtopologies)
      description.subtopologies.push_back(parse_subtopology(entry));
  for (const auto& member : group.members) {
    description.members.push_back({member.member_id.str(), member.member_epoch, member.client_id.str(),
                                   member.client_host.str(), member.process_id.str(), member.is_classic,
                                   parse_streams_assignment(member.assignment),
                                   parse_streams_assignment(member.target_assignment), from_wire(member.instance_id)});
    for (const auto& tag : member.client_tags) description.members.back().tags[tag.key.str()] = tag.value.str();
  }
  std::ranges::sort(description.members, {}, &StreamsMemberDescription::id);
  return unless_failed(group, std::move(description));
}

}  // namespace

Partitions StreamsGroupDescription::input_partitions(const StreamsTasks& tasks) const {
  Partitions partitions;
  for (const Subtopology& subtopology : subtopologies) {
    const auto indexes = tasks.find(subtopology.id);
    if (indexes == tasks.end()) continue;
    for (const auto* topics : {&subtopology.sources, &subtopology.repartition_sources})
      for (const std::string& topic : *topics)
        for (const std::int32_t index : indexes->second) partitions.insert({topic, index});
  }
  return partitions;
}

io::Task<Result<StreamsGroupDescription>> describe_streams_group(Client client, const std::string& group) {
  const messages::StreamsGroupDescribeRequest request{.group_ids = {wire::Text(group)}};
  return call<messages::StreamsGroupDescribeResponse, StreamsGroupDescription>(client, Target::group_coordinator(group),
                                                                               request, parse_streams_group);
}

io::Task<Status> remove_members(Client client, const std::string& group,
                                const std::vector<MemberDescription>& members) {
  messages::LeaveGroupRequest request;
  request.group_id = group;
  for (const MemberDescription& member : members)
    request.members.push_back({.member_id = wire::Text(member.instance_id ? std::string() : member.id),
                               .group_instance_id = to_wire(member.instance_id)});
  const auto parse = [](const auto& response, NodeId) {
    // A member that has gone meanwhile is no error.
    for (const auto& member : response.members)
      if (Status status = status_of(member); !status && !status.error().is(api::ErrorCode::unknown_member_id))
        return status;
    return status_of(response);
  };
  return call<messages::LeaveGroupResponse>(client, Target::group_coordinator(group), request, parse);
}

}  // namespace highwater::client::admin
