#include "streams/runtime/group_link.h"

#include <algorithm>

#include "streams/runtime/plan_routes.h"

namespace highwater::streams {

kafka::Assignor GroupLink::assignor() {
  return {.name = instance_.settings.consumer.at("partition.assignment.strategy"),
          .assign = [this](const auto& members, const auto& counts) { return assign(members, counts); },
          .user_data = [this](const auto&) { return subscription(); },
          .on_assignment =
              [this](const kafka::Assignor::Assignment& assignment, std::int32_t generation) {
                const std::lock_guard lock(mutex_);
                pending_ = assignment;
                pending_generation_ = generation;
                wake_();
              }};
}

std::string GroupLink::subscription() {
  const std::lock_guard lock(mutex_);
  ThreadInfo self{instance_.directory->process_id(), thread_, instance_.settings.server, tasks_};
  for (const TaskId task : instance_.directory->tasks()) self.tasks.emplace(task, Affinity::on_disk);
  return encode_threads({self});
}

Result<kafka::Assignor::Assignments> GroupLink::assign(const std::vector<kafka::Assignor::Member>& members,
                                                       kafka::Assignor::PartitionCounts counts) const {
  std::vector<ThreadInfo> threads;
  for (const kafka::Assignor::Member& member : members) {
    const auto decoded = decode_threads(member.user_data);
    if (!decoded || decoded->size() != 1)
      return failure(Error::Kind::config, "Member " + member.id + " runs an incompatible version");
    threads.push_back(decoded->front());
  }
  std::map<TaskId, kafka::Partitions> inputs;
  bool is_complete = true;
  for (const auto& [index, part] : instance_.plan.subtopologies) {
    if (index == global_subtopology) continue;
    for (const std::size_t input : part.inputs) {
      const std::string& topic = instance_.layout.topics[input].name;
      const bool is_optional = instance_.plan.may_lack_input(part) && !instance_.plan.graph.topics[input].is_internal;
      is_complete = is_complete && (counts[topic] > 0 || is_optional);
      for (std::int32_t partition = 0; partition < counts[topic]; ++partition)
        inputs[{index, partition}].insert({topic, partition});
    }
  }
  // A task must not run with only some of its inputs. The consumer rebalances when a missing topic appears.
  if (!is_complete) inputs.clear();
  std::vector<TaskId> stateful;
  std::vector<TaskId> stateless;
  for (const auto& [task, partitions] : inputs)
    (instance_.plan.subtopologies.at(task.subtopology).stores.empty() ? stateless : stateful).push_back(task);
  threads = assign_tasks(threads, stateful, stateless, instance_.settings.standbys);
  const std::string encoded = encode_threads(threads);
  kafka::Assignor::Assignments assignments;
  for (std::size_t i = 0; i < members.size(); ++i) {
    kafka::Assignor::Assignment& assignment = assignments[members[i].id];
    append_int64(assignment.user_data, static_cast<std::int64_t>(i));
    append_field(assignment.user_data, encoded);
    for (const auto& [task, affinity] : threads[i].tasks)
      if (affinity == Affinity::active) assignment.partitions.merge(inputs[task]);
  }
  return assignments;
}

std::optional<Result<GroupLink::Tasks>> GroupLink::take(const kafka::Partitions& owned) {
  const std::lock_guard lock(mutex_);
  if (!pending_ || pending_->partitions != owned) return std::nullopt;
  Result<Tasks> tasks = accept(*pending_);
  pending_.reset();
  generation_ = pending_generation_;
  return tasks;
}

Result<GroupLink::Tasks> GroupLink::accept(const kafka::Assignor::Assignment& assignment) {
  FieldReader reader(assignment.user_data);
  const auto index = static_cast<std::size_t>(reader.number());
  auto threads = decode_threads(reader.field().value_or(""));
  if (!threads || index >= threads->size())
    return failure(Error::Kind::config, "The group's leader runs an incompatible version");
  ThreadInfo& self = (*threads)[index];
  self.process = instance_.directory->process_id();  // a static member may return with a new directory
  kafka::Partitions unused = assignment.partitions;
  const auto other_topology =
      failure(Error::Kind::config, "Another instance with this application.id runs a different topology");
  for (const auto& [task, affinity] : self.tasks) {
    const auto part = instance_.plan.subtopologies.find(task.subtopology);
    if (part == instance_.plan.subtopologies.end()) return other_topology;
    for (const std::size_t input : part->second.inputs)
      if (affinity == Affinity::active) unused.erase({instance_.layout.topics[input].name, task.partition});
    for (const std::size_t store : part->second.stores)
      if (task.partition >= instance_.layout.changelogs[store].partitions)
        return moved_keys("An input of store '" + instance_.plan.graph.stores[store].name +
                          "' has new partitions. Keys map to different partitions, so the store must be rebuilt");
  }
  if (!unused.empty()) return other_topology;
  tasks_ = self.tasks;
  instance_.set_assignment(std::move(*threads));
  return tasks_;
}

}  // namespace highwater::streams
