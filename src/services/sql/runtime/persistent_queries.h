// Keeps the running queries of this server equal to those of the command log. Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "services/sql/runtime/command_log.h"
#include "services/sql/runtime/processing_log_writer.h"
#include "services/sql/runtime/query_supervisor.h"

namespace highwater::sql {

class PersistentQueries {
 public:
  PersistentQueries(const ServerSettings& settings, const CommandLog& commands, ProcessingLogWriter& processing_log,
                    Logger log);

  // Starts the queries once the log is replayed.
  void start();
  void stop();

  // Follows the log's current state. Does not block.
  void reconcile();
  // Also waits, for a limited time, until terminated and replaced queries have stopped here.
  void settle();
  // Pauses a query on this server and shows the reason in its status, until a call with an empty reason. RESUME does
  // not end it. It may precede the query's start, and ends with the query. Does not block.
  void hold(const std::string& query_id, const std::string& reason);

  // Null unless this version of the query runs here.
  RunningQueryPtr running(const PersistentQuery& query) const;
  QueryReport report(const PersistentQuery& query) const;
  void write_metrics(metrics::TextWriter& out) const;

 private:
  std::shared_ptr<QuerySupervisor> find(const PersistentQuery& query) const;
  void delete_unused_directories(const LogState& state) const;

  const ServerSettings& settings_;
  const CommandLog& commands_;
  ProcessingLogWriter& processing_log_;
  Logger log_;
  std::shared_ptr<streams::MemoryPool> memory_;
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<QuerySupervisor>> supervisors_;  // by application id
  std::map<std::string, std::string> holds_;                             // reasons by query id
  bool is_active_ = false;
  StopSignal stopped_;
  Thread starter_;
};

// RUNNING, PAUSED or ERROR.
std::string_view state_name(const PersistentQuery& query, const QueryReport& report);

}  // namespace highwater::sql
