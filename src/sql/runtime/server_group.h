// Knows the running servers of this service id. They are the members of a group that only exchanges their URLs, so a
// server whose queries have all failed is still found. Thread-safe.
#pragma once

#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "sql/runtime/settings.h"

namespace highwater::sql {

class ServerGroup {
 public:
  ServerGroup(const ServerSettings& settings, Logger log);

  // With the first query: joining creates __consumer_offsets, which an unused server must not do.
  void start() { task_.wake(); }
  // Leaves the group.
  void stop();
  // The URLs of the others, as of the last rebalance. One that has crashed stays until its session ends.
  std::set<std::string> peers() const;

 private:
  kafka::Milliseconds step();
  kafka::Result<kafka::GroupEvent> poll();

  const ServerSettings& settings_;
  Logger log_;
  std::optional<kafka::GroupMember> member_;  // used by the task
  std::string last_error_;                    // the same
  mutable std::mutex mutex_;
  std::set<std::string> peers_;
  kafka::Task task_;
};

}  // namespace highwater::sql
