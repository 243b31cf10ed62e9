// The sticky assignor of streams groups. The members' numbers of active tasks differ by at most one. Within that, a
// task stays where it is, or else moves to a member with a standby of it. Stateful tasks get standbys, and no process
// has a task twice. Kafka: StickyTaskAssignor.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/streams_tasks.h"

namespace highwater::group {

struct SubtopologyTasks {
  std::string id;
  std::int32_t count = 0;
  bool is_stateful = false;
};

struct TaskCandidate {
  std::string_view process;
  const StreamsTasks* previous = nullptr;  // null: a new member
};

// Returns one entry for each member, in their order.
std::vector<StreamsTasks> assign_tasks(std::span<const TaskCandidate> members,
                                       std::span<const SubtopologyTasks> subtopologies, std::int32_t standby_replicas);

}  // namespace highwater::group
