#include "broker/machines/group/streams_warmup.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace highwater::group {
namespace {

struct TaskCopy {
  const std::string* id = nullptr;
  const StreamsMember* member = nullptr;
  TaskRole role = TaskRole::active;

  std::string_view process() const { return member->details.process_id; }
};

struct TaskCopies {
  std::vector<TaskCopy> current;
  std::vector<TaskCopy> target;
};

const TaskCopy* active_copy(const std::vector<TaskCopy>& copies) {
  const auto found = std::ranges::find(copies, TaskRole::active, &TaskCopy::role);
  return found == copies.end() ? nullptr : &*found;
}

const TaskCopy* copy_in(const std::vector<TaskCopy>& copies, std::string_view process) {
  const auto found = std::ranges::find(copies, process, &TaskCopy::process);
  return found == copies.end() ? nullptr : &*found;
}

// Keys have the active role.
std::map<StreamsTask, TaskCopies> stateful_copies(const StreamsGroup& group) {
  std::set<std::string_view> stateful;
  for (const SubtopologyTasks& subtopology : group.configuration.topology->tasks)
    if (subtopology.is_stateful) stateful.insert(subtopology.id);
  std::map<StreamsTask, TaskCopies> all;
  for (const auto& [id, member] : group.members())
    for (const auto& [tasks, list] : {std::pair(&member.current.assigned, &TaskCopies::current),
                                      std::pair(group.target_of(id), &TaskCopies::target)})
      if (tasks != nullptr)
        for (const auto& [task, epoch] : *tasks)
          if (stateful.contains(task.subtopology))
            (all[task.as(TaskRole::active)].*list).push_back({&id, &member, task.role});
  return all;
}

// Clients report the greatest number for an end offset that they do not know.
std::optional<std::int64_t> reported_lag(const StreamsMember::Progress& progress, const StreamsTask& task) {
  const auto offset = progress.offsets.find(task);
  const auto end = progress.end_offsets.find(task);
  if (offset == progress.offsets.end() || end == progress.end_offsets.end()) return std::nullopt;
  for (const std::int64_t value : {offset->second, end->second})
    if (value < 0 || value == INT64_MAX) return std::nullopt;
  return end->second - offset->second;
}

class StepPlanner {
 public:
  StepPlanner(const StreamsGroup& group, const WarmupSettings& settings, Instant now)
      : group_(group), settings_(settings), now_(now), free_warmups_(settings.replicas) {}

  AssignmentStep plan() && {
    const std::map<StreamsTask, TaskCopies> all = stateful_copies(group_);
    // Warm-up tasks that are under way come before new ones.
    for (const bool with_copy : {true, false})
      for (const auto& [task, copies] : all) {
        const TaskCopy* from = active_copy(copies.current);
        const TaskCopy* to = active_copy(copies.target);
        if (from == nullptr || to == nullptr || from->process() == to->process()) continue;
        if (to->member->progress.is_reported == false) continue;
        const TaskCopy* copy = copy_in(copies.current, to->process());
        if ((copy != nullptr) != with_copy) continue;
        if (copy != nullptr && is_ready(task, *copy)) {
          if (copy->role == TaskRole::warmup) --free_warmups_;  // it runs until the owner has released the task
          continue;
        }
        hold(task, copies);
        if (copy != nullptr ? copy->role == TaskRole::warmup : to->member->progress.is_reported.has_value())
          warm_up(task, copy != nullptr ? *copy : *to);
      }
    return std::move(step_);
  }

 private:
  bool is_ready(const StreamsTask& task, const TaskCopy& copy) {
    const auto known = group_.step.copied_since.find(task);
    const Instant since = known != group_.step.copied_since.end() ? known->second : now_;
    step_.copied_since[task] = since;
    if (const auto lag = reported_lag(copy.member->progress, task)) return *lag <= settings_.acceptable_lag;
    return now_ >= since + settings_.offset_interval * 2;
  }

  // The task keeps its owner and its standbys. The target's standbys only replace those that it lacks.
  void hold(const StreamsTask& task, const TaskCopies& copies) {
    for (const TaskCopy& copy : copies.target) tasks_of_member(copy).erase(task.as(copy.role));
    std::size_t kept = 0;
    for (const TaskCopy& copy : copies.current) {
      if (copy.role == TaskRole::warmup) continue;
      tasks_of_member(copy).emplace(task.as(copy.role), 0);
      ++kept;
    }
    for (const TaskCopy& copy : copies.target) {
      if (kept >= copies.target.size() || copy.role != TaskRole::standby) continue;
      const TaskCopy* present = copy_in(copies.current, copy.process());
      if (present != nullptr && present->role != TaskRole::warmup) continue;
      tasks_of_member(copy).emplace(task.as(copy.role), 0);
      ++kept;
    }
  }

  void warm_up(const StreamsTask& task, const TaskCopy& where) {
    if (free_warmups_ <= 0) return;
    --free_warmups_;
    tasks_of_member(where).emplace(task.as(TaskRole::warmup), 0);
  }

  StreamsTasks& tasks_of_member(const TaskCopy& copy) {
    const auto [found, is_new] = step_.tasks.try_emplace(*copy.id);
    if (const StreamsTasks* target = is_new ? group_.target_of(*copy.id) : nullptr) found->second = *target;
    return found->second;
  }

  const StreamsGroup& group_;
  const WarmupSettings& settings_;
  Instant now_;
  std::int32_t free_warmups_;
  AssignmentStep step_;
};

}  // namespace

AssignmentStep plan_step(const StreamsGroup& group, const WarmupSettings& settings, Instant now) {
  if (settings.replicas == 0) return {};
  return StepPlanner(group, settings, now).plan();
}

}  // namespace highwater::group
