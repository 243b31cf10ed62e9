// Everything that can refuse a heartbeat of a streams group.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/limits.h"
#include "broker/machines/group/streams_groups.h"

namespace highwater::group {
namespace {

using StreamsRequest = messages::StreamsGroupHeartbeatRequest;

Refusal invalid_request(std::string message) { return {ErrorCode::invalid_request, std::move(message)}; }

Refusal long_subtopology_id() {
  return invalid_request(fmt::format("A subtopology id is longer than {} bytes.", subtopology_id_bytes_max));
}

std::optional<Refusal> check_supported(const StreamsRequest& what) {
  if (what.topology)
    for (const auto& subtopology : what.topology->subtopologies)
      if (!subtopology.source_topic_regex.empty())
        return invalid_request("Regular expressions for source topics are not supported yet.");
  return std::nullopt;
}

std::optional<Refusal> check_streams_join(const StreamsRequest& what) {
  if (what.rebalance_timeout_ms == -1) return invalid_request("RebalanceTimeoutMs must be provided in first request.");
  for (const auto& [tasks, name] : {std::pair(&what.active_tasks, "Active"), std::pair(&what.standby_tasks, "Standby"),
                                    std::pair(&what.warmup_tasks, "Warmup")})
    if (!*tasks || !(*tasks)->empty())
      return invalid_request(fmt::format("{}Tasks must be empty when (re-)joining.", name));
  if (!what.topology) return invalid_request("Topology must be non-null when (re-)joining.");
  for (const auto& subtopology : what.topology->subtopologies)
    for (const auto& topic : subtopology.state_changelog_topics)
      if (topic.partitions != 0)
        return Refusal{ErrorCode::streams_invalid_topology,
                       fmt::format("Changelog topic {} must have an undefined partition count, but it is set to {}.",
                                   topic.name.view(), topic.partitions)};
  return std::nullopt;
}

std::optional<Refusal> check_task_lists(const StreamsRequest& what) {
  if (!what.active_tasks && !what.standby_tasks && !what.warmup_tasks) return std::nullopt;
  if (!what.active_tasks || !what.standby_tasks || !what.warmup_tasks)
    return invalid_request("If one task-type is non-null, all must be non-null.");
  for (const auto* lists : {&*what.active_tasks, &*what.standby_tasks, &*what.warmup_tasks}) {
    std::size_t count = 0;
    for (const auto& ids : *lists) {
      if (ids.subtopology_id.size() > subtopology_id_bytes_max) return long_subtopology_id();
      count += ids.partitions.size();
    }
    if (count > streams_tasks_max)
      return invalid_request(fmt::format("A member can own at most {} tasks.", streams_tasks_max));
  }
  return std::nullopt;
}

std::optional<Refusal> check_tasks_exist(const std::vector<StreamsRequest::TaskIds>& lists,
                                         const std::vector<SubtopologyTasks>& all) {
  for (const auto& ids : lists) {
    const std::string id = ids.subtopology_id.str();
    const auto found = std::ranges::lower_bound(all, id, {}, &SubtopologyTasks::id);
    if (found == all.end() || found->id != id)
      return invalid_request(fmt::format("Subtopology {} does not exist in the topology.", id));
    for (const std::int32_t partition : ids.partitions)
      if (partition < 0 || partition >= found->count)
        return invalid_request(
            fmt::format("Task {} for subtopology {} is invalid. Number of tasks for this subtopology: {}", partition,
                        id, found->count));
  }
  return std::nullopt;
}

// A state directory may hold tasks of an earlier topology, so these need not exist.
std::optional<Refusal> read_task_offsets(const std::optional<std::vector<StreamsRequest::TaskOffset>>& sent,
                                         std::optional<TaskOffsets>& offsets) {
  if (!sent) return std::nullopt;
  if (sent->size() > streams_tasks_max)
    return invalid_request(fmt::format("A member can report the offsets of at most {} tasks.", streams_tasks_max));
  offsets.emplace();
  for (const auto& each : *sent) {
    if (each.subtopology_id.size() > subtopology_id_bytes_max) return long_subtopology_id();
    if (!offsets->emplace(StreamsTask{TaskRole::active, each.subtopology_id.str(), each.partition}, each.offset).second)
      return invalid_request(fmt::format("Task offsets contain a duplicate entry for subtopology {} and partition {}.",
                                         each.subtopology_id.view(), each.partition));
  }
  return std::nullopt;
}

void limit_unknown_tasks(TaskOffsets& offsets, const std::vector<SubtopologyTasks>& all) {
  std::size_t unknown = 0;
  std::erase_if(offsets, [&](const auto& each) {
    const StreamsTask& task = each.first;
    const auto found = std::ranges::lower_bound(all, task.subtopology, {}, &SubtopologyTasks::id);
    const bool exists =
        found != all.end() && found->id == task.subtopology && task.partition >= 0 && task.partition < found->count;
    return !exists && ++unknown > unknown_task_offsets_max;
  });
}

// The previous epoch is accepted because the response with the current one may have been lost. That response may
// have changed the role of a standby or warm-up task.
std::optional<Refusal> check_streams_epoch(const StreamsMember::Current& current, std::int32_t epoch,
                                           const std::optional<StreamsTasks>& owned) {
  if (epoch == joining_epoch || epoch == current.epoch) return std::nullopt;
  const auto is_assigned = [&](const auto& task) {
    if (task.first.role == TaskRole::active) return current.assigned.contains(task.first);
    return role_in(current.assigned, task.first).has_value();
  };
  if (epoch < current.epoch && epoch == current.previous_epoch && owned && std::ranges::all_of(*owned, is_assigned))
    return std::nullopt;
  return Refusal{ErrorCode::fenced_member_epoch,
                 fmt::format("The streams group member has a {} member epoch ({}) than the one known by the group "
                             "coordinator ({}). The member must abandon all its partitions and rejoin.",
                             epoch > current.epoch ? "greater" : "smaller", epoch, current.epoch)};
}

// Null fields of the request leave things as they are, but a member that joins without an endpoint has none.
StreamsMember::Details updated_details(StreamsMember::Details details, const Caller& caller,
                                       const StreamsRequest& what) {
  if (what.instance_id) details.instance_id = what.instance_id->str();
  if (what.member_epoch == joining_epoch) details.endpoint.reset();
  if (what.rack_id) details.rack_id = what.rack_id->str();
  if (what.rebalance_timeout_ms != -1) details.rebalance_timeout_ms = what.rebalance_timeout_ms;
  if (what.topology) details.topology_epoch = what.topology->epoch;
  if (what.process_id) details.process_id = what.process_id->str();
  if (what.user_endpoint) details.endpoint = {what.user_endpoint->host.str(), what.user_endpoint->port};
  if (what.client_tags) {
    details.tags.clear();
    for (const auto& tag : *what.client_tags) details.tags[tag.key.str()] = tag.value.str();
  }
  details.client_id = caller.client_id;
  details.client_host = caller.client_host;
  return details;
}

// A static member comes back with another client id or address, which is no reason to move tasks.
bool affects_assignment(const StreamsMember::Details& before, const StreamsMember::Details& after) {
  if (!after.instance_id) return before != after;
  return before.topology_epoch != after.topology_epoch || before.rack_id != after.rack_id ||
         before.tags != after.tags || before.process_id != after.process_id;
}

// At least as large as the record of a member that has all tasks. A stateful task is listed twice while it is being
// revoked as an active task and already assigned as a standby.
StateRecord largest_assignment(const StreamsRequest& what, const ConfiguredTopology& topology) {
  constexpr std::size_t list_bytes = 16;
  StateRecord record = streams_records::current(what.group_id.view(), what.member_id.view(), {});
  std::size_t size = record.value->size();
  for (const SubtopologyTasks& tasks : topology.tasks) {
    const std::size_t lists = tasks.is_stateful ? 6 : 4;
    const std::size_t task_bytes = tasks.is_stateful ? 12 : 8;
    size += lists * (tasks.id.size() + list_bytes) + task_bytes * static_cast<std::size_t>(tasks.count);
  }
  record.value->resize(size);
  return record;
}

}  // namespace

std::optional<Refusal> StreamsGroups::check_request(const Heartbeat& what) {
  if (auto why = check_supported(what)) return why;
  if (is_blank(what.member_id)) return invalid_request("MemberId can't be empty.");
  if (is_blank(what.group_id)) return invalid_request("GroupId can't be empty.");
  if (is_blank(what.instance_id)) return invalid_request("InstanceId can't be empty.");
  if (is_blank(what.rack_id)) return invalid_request("RackId can't be empty.");
  if (what.member_epoch == joining_epoch) return check_streams_join(what);
  if (what.member_epoch == static_left_epoch && !what.instance_id) return invalid_request("InstanceId can't be null.");
  if (what.member_epoch < static_left_epoch)
    return invalid_request(
        fmt::format("MemberEpoch is {}, but must be greater than or equal to -2.", what.member_epoch));
  if (auto why = check_task_lists(what)) return why;
  if (what.topology) return invalid_request("Topology can only be provided when (re-)joining.");
  return std::nullopt;
}

std::optional<Refusal> StreamsGroups::check_member(const Heartbeat& what,
                                                   const std::optional<StreamsTasks>& owned) const {
  const std::string_view id = what.group_id.view();
  const bool is_joining = what.member_epoch == joining_epoch;
  const StreamsGroup* group = find(id);
  if (group == nullptr) {
    const Group* other = book_.find(id);
    if (is_joining && (other == nullptr || (other->type() == Group::Type::classic && other->is_empty())))
      return std::nullopt;
    if (other != nullptr) return missing_group(book_, id, "streams");
    return Refusal{ErrorCode::group_id_not_found, fmt::format("Streams group {} not found.", id)};
  }
  if (what.instance_id) {
    if (auto why = check_instance(*group, what)) return why;
    if (is_joining && group->static_member(what.instance_id->view()) != nullptr) return std::nullopt;
  }
  const StreamsMember* member = group->find(what.member_id.view());
  // Only a member that joins sends a topology.
  if (!is_joining && (member == nullptr || group->topology() == nullptr))
    return unknown_member(id, what.member_id.view());
  if (member == nullptr) {
    if (std::cmp_less(group->member_count(), book_.settings.streams.size_max)) return std::nullopt;
    return group_is_full("streams", book_.settings.streams.size_max);
  }
  if (auto why = check_streams_epoch(member->current, what.member_epoch, owned)) return why;
  if (member->current.state == StreamsMember::State::unknown && (!owned || !owned->empty()))
    return Refusal{ErrorCode::fenced_member_epoch,
                   "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin."};
  return std::nullopt;
}

std::optional<Refusal> StreamsGroups::admit_topology(const Heartbeat& what, Admitted& admitted) {
  const StreamsGroup* group = find(what.group_id.view());
  std::shared_ptr<const StreamsTopology> topology = group != nullptr ? group->topology() : nullptr;
  if (what.topology) {
    messages::StreamsGroupTopologyValue sent = topology_value(*what.topology);
    StateRecord record = streams_records::topology(what.group_id.view(), sent);
    if (!book_.can_store(record)) return record_too_large("topology");
    if (topology == nullptr) {
      topology = std::make_shared<const StreamsTopology>(std::move(sent));
      admitted.topology_record = std::move(record);
    } else if (sent.epoch >= topology->value.epoch) {
      if (StreamsTopology(std::move(sent)).value != topology->value)
        return invalid_request("Topology updates are not supported yet.");
    }
  }

  StreamsGroup::Configuration& configuration = admitted.configuration;
  if (group != nullptr) configuration = group->configuration;
  if (configuration.topology != nullptr && configuration.image_offset == book_.image->offset()) return std::nullopt;
  configuration.image_offset = book_.image->offset();
  const std::int64_t hash = hashes_.of_group(topology->topics, book_.image);
  if (configuration.topology != nullptr && configuration.metadata_hash == hash) return std::nullopt;
  auto configured = configure_topology(*topology, *book_.image);
  if (!configured) return std::move(configured.error());
  if (!book_.can_store(largest_assignment(what, *configured))) return record_too_large("list of tasks");
  configuration.metadata_hash = hash;
  configuration.topology = make_counted<StateKind::groups>(std::move(*configured));
  return std::nullopt;
}

std::expected<StreamsGroups::Admitted, Refusal> StreamsGroups::admit(const Caller& caller, const Heartbeat& what) {
  Admitted admitted;
  if (what.active_tasks) admitted.owned = tasks_of(*what.active_tasks, *what.standby_tasks, *what.warmup_tasks);
  if (auto why = check_member(what, admitted.owned)) return std::unexpected(std::move(*why));
  if (auto why = admit_topology(what, admitted)) return std::unexpected(std::move(*why));
  const ConfiguredTopology& topology = *admitted.configuration.topology;
  if (admitted.owned && !topology.problem)
    for (const auto* lists : {&*what.active_tasks, &*what.standby_tasks, &*what.warmup_tasks})
      if (auto why = check_tasks_exist(*lists, topology.tasks)) return std::unexpected(std::move(*why));
  if (auto why = read_task_offsets(what.task_offsets, admitted.offsets)) return std::unexpected(std::move(*why));
  if (auto why = read_task_offsets(what.task_end_offsets, admitted.end_offsets))
    return std::unexpected(std::move(*why));
  for (auto* offsets : {&admitted.offsets, &admitted.end_offsets})
    if (*offsets) limit_unknown_tasks(**offsets, topology.tasks);

  const StreamsGroup* group = find(what.group_id.view());
  const StreamsMember* member = group != nullptr ? group->find(what.member_id.view()) : nullptr;
  if (group != nullptr && what.instance_id)
    if (const std::string* owner = group->static_member(what.instance_id->view())) {
      member = group->find(*owner);
      if (what.member_epoch == joining_epoch && member->current.epoch == static_left_epoch) admitted.replaced = *owner;
    }
  const StreamsMember::Details before = member != nullptr ? member->details.value() : StreamsMember::Details();
  const StreamsMember::Details details = updated_details(before, caller, what);
  admitted.needs_assignment = member == nullptr || affects_assignment(before, details);
  admitted.changes_endpoint = details.endpoint != before.endpoint;
  if (member != nullptr && !admitted.replaced && details == before) return admitted;
  admitted.member_record = streams_records::details(what.group_id.view(), what.member_id.view(), details);
  if (!book_.can_store(*admitted.member_record)) return std::unexpected(record_too_large("member's metadata"));
  return admitted;
}

}  // namespace highwater::group
