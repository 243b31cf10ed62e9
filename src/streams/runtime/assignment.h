// Divides tasks among the threads of a group, and encodes what they exchange for that. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::streams {

struct TaskId {
  std::int32_t subtopology = 0;
  std::int32_t partition = 0;

  auto operator<=>(const TaskId&) const = default;
};

// How much of a task's state a thread has.
enum class Affinity : std::uint8_t { none, on_disk, standby, active };

struct ThreadInfo {
  std::string process;
  std::int64_t thread = 0;
  std::string server;
  std::map<TaskId, Affinity> tasks;

  bool operator==(const ThreadInfo&) const = default;
};

// Returns the threads with their new active and standby tasks. Stateful tasks, and all tasks, are spread evenly; within
// that, a task goes to the thread with the highest affinity. No process gets two copies of a task.
std::vector<ThreadInfo> assign_tasks(const std::vector<ThreadInfo>& threads, const std::vector<TaskId>& stateful,
                                     const std::vector<TaskId>& stateless, std::int64_t standbys);

// A subscription has one thread; an assignment has all.
std::string encode_threads(const std::vector<ThreadInfo>& threads);
std::optional<std::vector<ThreadInfo>> decode_threads(std::string_view bytes);

}  // namespace highwater::streams
