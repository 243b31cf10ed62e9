// A streams group as operators see it, and the partitions behind its members' endpoints.
#include <algorithm>
#include <set>
#include <utility>

#include "broker/machines/group/streams_groups.h"

namespace highwater::group {
namespace {

using messages::StreamsGroupDescribeResponse;
using QueryPartitions = messages::StreamsGroupHeartbeatResponse::TopicPartition;

std::vector<wire::Text> sorted_names(std::vector<wire::Text> names) {
  std::ranges::sort(names);
  return names;
}

std::vector<StreamsGroupDescribeResponse::TopicInfo> described_topics(
    const std::vector<messages::StreamsGroupTopologyValue::TopicInfo>& topics, const ConfiguredTopology* configured) {
  std::vector<StreamsGroupDescribeResponse::TopicInfo> described;
  for (const auto& topic : topics) {
    described.push_back({topic.name, topic.partitions, topic.replication_factor, {}});
    if (topic.partitions == 0 && configured != nullptr && !configured->problem)
      described.back().partitions = configured->internal_partitions.at(topic.name.str());
    for (const auto& config : topic.topic_configs) described.back().topic_configs.push_back({config.key, config.value});
  }
  std::ranges::sort(described, {}, &StreamsGroupDescribeResponse::TopicInfo::name);
  return described;
}

StreamsGroupDescribeResponse::Topology described_topology(const StreamsTopology& topology,
                                                          const ConfiguredTopology* configured) {
  StreamsGroupDescribeResponse::Topology described;
  described.epoch = topology.value.epoch;
  described.subtopologies.emplace();
  for (const StreamsTopology::Subtopology& each : topology.value.subtopologies)
    described.subtopologies->push_back({each.subtopology_id, sorted_names(each.source_topics),
                                        sorted_names(each.repartition_sink_topics),
                                        described_topics(each.state_changelog_topics, configured),
                                        described_topics(each.repartition_source_topics, configured)});
  return described;
}

StreamsGroupDescribeResponse::Member described_member(const StreamsGroup& group, const std::string& id) {
  const StreamsMember& member = *group.find(id);
  StreamsGroupDescribeResponse::Member described;
  described.member_id = id;
  described.member_epoch = member.current.epoch;
  described.instance_id = optional_text(member.details.instance_id);
  described.rack_id = optional_text(member.details.rack_id);
  described.client_id = member.details.client_id;
  described.client_host = member.details.client_host;
  described.topology_epoch = member.details.topology_epoch;
  described.process_id = member.details.process_id;
  if (const auto& endpoint = member.details.endpoint) described.user_endpoint = {endpoint->host, endpoint->port};
  for (const auto& [key, value] : member.details.tags) described.client_tags.push_back({key, value});
  for (const auto& [task, offset] : member.progress.offsets)
    described.task_offsets.push_back({task.subtopology, task.partition, offset});
  for (const auto& [task, offset] : member.progress.end_offsets)
    described.task_end_offsets.push_back({task.subtopology, task.partition, offset});
  const auto fill = [](StreamsGroupDescribeResponse::Assignment& out, const StreamsTasks& tasks) {
    list_tasks(tasks, out.active_tasks, out.standby_tasks, out.warmup_tasks);
  };
  fill(described.assignment, member.current.assigned);
  if (const StreamsTasks* target = group.target_of(id)) fill(described.target_assignment, *target);
  return described;
}

// Clients run and query a warm-up task like a standby.
StreamsTasks warmups_as_standbys(const StreamsTasks& tasks) {
  StreamsTasks result;
  for (const auto& [task, epoch] : tasks)
    result.emplace(task.role == TaskRole::warmup ? task.as(TaskRole::standby) : task, epoch);
  return result;
}

// The input partitions of a member's tasks in one role.
std::vector<QueryPartitions> input_partitions(const StreamsTopology& topology, const StreamsTasks& tasks, TaskRole role,
                                              const metadata::MetadataImage& image) {
  std::vector<messages::StreamsGroupHeartbeatResponse::TaskIds> lists;
  list_tasks(tasks, role, lists);
  std::vector<QueryPartitions> inputs;
  for (const auto& ids : lists) {
    const StreamsTopology::Subtopology* subtopology = topology.find(ids.subtopology_id.view());
    if (subtopology == nullptr) continue;
    std::set<wire::Text> names(subtopology->source_topics.begin(), subtopology->source_topics.end());
    for (const auto& topic : subtopology->repartition_source_topics) names.insert(topic.name);
    for (const wire::Text& name : names) {
      const metadata::TopicImage* topic = image.find_topic(name.view());
      if (topic == nullptr) continue;
      const auto end = std::ranges::lower_bound(ids.partitions, static_cast<std::int32_t>(topic->partitions.size()));
      if (end != ids.partitions.begin()) inputs.push_back({name, {ids.partitions.begin(), end}});
    }
  }
  return inputs;
}

}  // namespace

StreamsGroupDescribeResponse::DescribedGroup StreamsGroups::describe(std::string_view id) const {
  using Described = StreamsGroupDescribeResponse::DescribedGroup;
  const StreamsGroup* group = find(id);
  Described described = group != nullptr ? Described() : response_to<Described>(missing_group(book_, id, "streams"));
  described.group_id = id;
  if (group == nullptr) return described;
  described.group_state = group->state_name();
  described.group_epoch = group->epochs().group;
  described.assignment_epoch = group->epochs().assignment;
  described.assignor_name = sticky_assignor;
  if (group->topology() != nullptr)
    described.topology = described_topology(*group->topology(), group->configuration.topology.get());
  for (const auto& [member, unused] : group->members()) described.members.push_back(described_member(*group, member));
  return described;
}

std::vector<messages::StreamsGroupHeartbeatResponse::EndpointToPartitions> StreamsGroups::endpoints(
    const StreamsGroup& group) const {
  std::vector<messages::StreamsGroupHeartbeatResponse::EndpointToPartitions> all;
  for (const auto& [id, member] : group.members()) {
    if (!member.details.endpoint) continue;
    const StreamsTasks tasks = warmups_as_standbys(member.current.assigned);
    all.push_back({{member.details.endpoint->host, member.details.endpoint->port},
                   input_partitions(*group.topology(), tasks, TaskRole::active, *book_.image),
                   input_partitions(*group.topology(), tasks, TaskRole::standby, *book_.image)});
  }
  return all;
}

}  // namespace highwater::group
