// The sticky assignor of streams groups. The members' numbers of active tasks differ by at most one. Within that, a
// task stays where it is, or else moves to a member with a standby of it, or with its state on disk. Stateful tasks get
// standbys, and no process has a task twice. Kafka: StickyTaskAssignor, which ignores tags.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/streams_tasks.h"

namespace highwater::group {

inline constexpr std::string_view sticky_assignor = "sticky";

struct SubtopologyTasks {
  std::string id;
  std::int32_t count = 0;
  bool is_stateful = false;
};

// Null means none.
struct TaskCandidate {
  std::string_view process;
  const StreamsTasks* target = nullptr;  // of the previous assignment
  const StreamsTasks* current = nullptr;
  const TaskOffsets* offsets = nullptr;
  const ClientTags* tags = nullptr;
};

// Returns one entry for each member, in their order. A standby goes to a process that differs from those of the task's
// other copies in as many of the `rack_tags` as possible; that comes before stickiness and balance.
std::vector<StreamsTasks> assign_tasks(std::span<const TaskCandidate> members,
                                       std::span<const SubtopologyTasks> subtopologies, std::int32_t standby_replicas,
                                       std::span<const std::string> rack_tags = {});

}  // namespace highwater::group
