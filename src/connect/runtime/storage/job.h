// The unit that is assigned to a worker and has a status: a connector or one of its tasks.
#pragma once

#include <compare>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace highwater::connect {

struct JobId {
  static constexpr int no_task = -1;

  std::string connector;
  int task = no_task;

  // Reads NAME-INDEX.
  static std::optional<JobId> parse_task(std::string_view text);
  bool is_task() const { return task != no_task; }
  std::string text() const { return is_task() ? connector + "-" + std::to_string(task) : connector; }
  auto operator<=>(const JobId&) const = default;
};
using Jobs = std::set<JobId>;

}  // namespace highwater::connect
