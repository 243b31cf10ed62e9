// The logs of one core that were found at startup and that no replica has claimed yet.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/engine/log/dirs/log_dirs.h"

namespace highwater::engine {

class FoundLogs {
 public:
  void add(FoundLog log);

  // Removes and returns the logs of a partition; there are several only after an interrupted move. Includes logs of the
  // same name with a corrupt topic id, because one of them may be the live log and must not be replaced.
  std::vector<FoundLog> take(const TopicPartition& partition, std::string_view topic);
  std::vector<FoundLog> take_all();
  // Drop the entry at `path`. The first returns whether there was one.
  bool forget_with_id(const std::string& path);
  void forget_without_id(const std::string& path);

  // Returns the logs whose paths are not in `taken`, excluding future logs.
  std::vector<const FoundLog*> without(const std::set<std::string_view>& taken) const;
  bool empty() const { return by_id_.empty() && without_id_.empty(); }

 private:
  std::vector<FoundLog> take_damaged(std::string_view topic, std::int32_t index);

  std::multimap<TopicPartition, FoundLog> by_id_;
  std::vector<FoundLog> without_id_;
};

// Returns the offsets that were read from the checkpoints.
LogPosition position_of(const FoundLog& log);

// What the log directories hold of one replica whose log is not open yet.
struct FoundReplica {
  std::optional<FoundLog> log;       // the one to open; none for a new replica
  std::vector<FoundLog> duplicates;  // of `log`, in other directories, until one is chosen
  std::vector<FoundLog> copies;      // future logs of interrupted moves, until the log is open

  bool empty() const { return !log.has_value() && duplicates.empty() && copies.empty(); }
};

}  // namespace highwater::engine
