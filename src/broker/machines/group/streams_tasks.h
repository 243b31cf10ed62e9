// Tasks of a streams group (KIP-1071): a task processes one partition number of all inputs of a subtopology.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/counted_value.h"

namespace highwater::group {

enum class TaskRole : std::uint8_t { active, standby, warmup };
inline constexpr std::array task_roles{TaskRole::active, TaskRole::standby, TaskRole::warmup};

struct StreamsTask {
  TaskRole role = TaskRole::active;
  std::string subtopology;
  std::int32_t partition = 0;

  StreamsTask as(TaskRole other) const { return {other, subtopology, partition}; }
  std::size_t heap_bytes() const { return heap_bytes_of(subtopology); }
  auto operator<=>(const StreamsTask&) const = default;
};

// The value is the epoch in which a member got an active task; it is 0 for other roles, and in targets and requests.
using StreamsTasks = std::map<StreamsTask, std::int32_t>;

// The sum of a task's changelog offsets. Keys have the active role, whatever the member has.
using TaskOffsets = std::map<StreamsTask, std::int64_t>;

using ClientTags = std::map<std::string, std::string>;

// The role in which the task is among these, whatever its own role.
inline std::optional<TaskRole> role_in(const StreamsTasks& tasks, const StreamsTask& task) {
  for (const TaskRole role : task_roles)
    if (tasks.contains(task.as(role))) return role;
  return std::nullopt;
}

// From and to the lists in messages: {subtopology_id, partitions}, in records of members also assignment_epochs.
template <class Ids>
void add_tasks(StreamsTasks& tasks, TaskRole role, const std::vector<Ids>& lists, std::int32_t default_epoch = 0) {
  for (const Ids& ids : lists)
    for (std::size_t i = 0; i < ids.partitions.size(); ++i) {
      std::int32_t epoch = default_epoch;
      if constexpr (requires { ids.assignment_epochs; })
        if (ids.assignment_epochs && ids.assignment_epochs->size() == ids.partitions.size())
          epoch = (*ids.assignment_epochs)[i];
      tasks[{role, ids.subtopology_id.str(), ids.partitions[i]}] = role == TaskRole::active ? epoch : 0;
    }
}

template <class Ids>
void list_tasks(const StreamsTasks& tasks, TaskRole role, std::vector<Ids>& lists) {
  for (const auto& [task, epoch] : tasks) {
    if (task.role != role) continue;
    if (lists.empty() || lists.back().subtopology_id.view() != task.subtopology)
      lists.emplace_back().subtopology_id = task.subtopology;
    Ids& ids = lists.back();
    ids.partitions.push_back(task.partition);
    if constexpr (requires { ids.assignment_epochs; })
      if (role == TaskRole::active) ids.assignment_epochs->push_back(epoch);
  }
}

template <class Ids>
StreamsTasks tasks_of(const std::vector<Ids>& active, const std::vector<Ids>& standby, const std::vector<Ids>& warmup,
                      std::int32_t default_epoch = 0) {
  StreamsTasks tasks;
  add_tasks(tasks, TaskRole::active, active, default_epoch);
  add_tasks(tasks, TaskRole::standby, standby);
  add_tasks(tasks, TaskRole::warmup, warmup);
  return tasks;
}

template <class Ids>
void list_tasks(const StreamsTasks& tasks, std::vector<Ids>& active, std::vector<Ids>& standby,
                std::vector<Ids>& warmup) {
  list_tasks(tasks, TaskRole::active, active);
  list_tasks(tasks, TaskRole::standby, standby);
  list_tasks(tasks, TaskRole::warmup, warmup);
}

}  // namespace highwater::group
