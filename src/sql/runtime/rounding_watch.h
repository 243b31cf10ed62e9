// Learns in which captured columns a time has lost its microseconds, or an interval its parts: from this server's
// persistent queries, and once from each table's last events. The command log keeps that for all servers and later
// starts. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/persistent_queries.h"

namespace highwater::sql {

class RoundingWatch {
 public:
  RoundingWatch(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries, ClientsPtr clients);

  void stop();
  bool is_rounded(const std::string& topic, const std::string& column, const LogState& state) const;

 private:
  kafka::Milliseconds step();
  void collect(const LogState& state);
  void sample(const Source& table, const LogState& state);

  const ServerSettings& settings_;
  CommandLog& commands_;
  PersistentQueries& queries_;
  ClientsPtr clients_;
  std::atomic<bool> is_stopping_ = false;
  std::map<std::string, SourcePtr> sampled_;  // only for the task; by name

  mutable Mutex mutex_;
  RoundedColumns seen_ HW_GUARDED_BY(mutex_);
  kafka::Task task_;
};

}  // namespace highwater::sql
