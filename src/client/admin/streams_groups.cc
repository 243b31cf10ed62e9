#include "client/admin/streams_groups.h"

#include <algorithm>

#include "client/admin/call.h"
#include "client/admin/coordinator_calls.h"
#include "client/admin/group_batches.h"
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

Result<StreamsGroupDescription> parse_streams_group(const auto& group, NodeId node) {
  StreamsGroupDescription description{group.group_state.str(), group.group_epoch, group.assignment_epoch,
                                      group.topology ? group.topology->epoch : 0, node};
  description.assignor = from_wire(group.assignor_name).value_or("");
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

io::Task<Results<std::string, StreamsGroupDescription>> describe_streams_groups_on(Client client, NodeId node,
                                                                                   const GroupIds& groups) {
  messages::StreamsGroupDescribeRequest request;
  request.group_ids.assign(groups.begin(), groups.end());
  const auto parse = [](const auto& group, NodeId from) { return parse_streams_group(group, from); };
  return ask_coordinator<messages::StreamsGroupDescribeResponse, StreamsGroupDescription>(client, node, groups,
                                                                                          std::move(request), parse);
}

TopologyDescription::Node parse_topology_node(const auto& entry) {
  const auto names = [](const std::vector<wire::Text>& texts) {
    std::set<std::string> all;
    for (const wire::Text& text : texts) all.insert(text.str());
    return all;
  };
  return {.kind = static_cast<TopologyDescription::Node::Kind>(entry.node_type),
          .name = entry.name.str(),
          .source_topics = names(entry.source_topics),
          .sink_topic = from_wire(entry.sink_topic),
          .stores = names(entry.stores),
          .successors = names(entry.successors)};
}

Result<TopologyDescription> parse_topology_description(const messages::StreamsGroupDescribeResponse& response,
                                                       NodeId /*node*/) {
  if (response.groups.size() != 1) return malformed();
  const auto& group = response.groups[0];
  TopologyDescription topology{.status = static_cast<TopologyDescription::Status>(group.topology_description_status)};
  if (topology.status != TopologyDescription::Status::available) return unless_failed(group, std::move(topology));
  if (!group.topology_description) return malformed();
  for (const auto& entry : group.topology_description->subtopologies) {
    topology.subtopologies.push_back({.id = entry.subtopology_id.str()});
    for (const auto& node : entry.nodes) topology.subtopologies.back().nodes.push_back(parse_topology_node(node));
  }
  for (const auto& store : group.topology_description->global_stores)
    topology.global_stores.push_back({parse_topology_node(store.source), parse_topology_node(store.processor)});
  return unless_failed(group, std::move(topology));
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

io::Task<Results<std::string, StreamsGroupDescription>> describe_streams_groups(Client client,
                                                                                std::set<std::string> groups) {
  return call_coordinators<StreamsGroupDescription>(client, api::ApiKey::streams_group_describe, std::move(groups),
                                                    describe_streams_groups_on);
}

io::Task<Result<StreamsGroupDescription>> describe_streams_group(Client client, const std::string& group) {
  return single(describe_streams_groups(client, {group}));
}

io::Task<Result<TopologyDescription>> describe_streams_topology(Client client, const std::string& group) {
  const messages::StreamsGroupDescribeRequest request{.group_ids = {wire::Text(group)},
                                                      .include_topology_description = true};
  return call<messages::StreamsGroupDescribeResponse, TopologyDescription>(client, Target::group_coordinator(group),
                                                                           request, parse_topology_description);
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
