// Keeps the running queries of this server equal to those of the command log. Thread-safe.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "sql/runtime/command_log.h"
#include "sql/runtime/cut_use.h"
#include "sql/runtime/processing_log_writer.h"
#include "sql/runtime/query_supervisor.h"
#include "sql/runtime/server_group.h"
#include "sql/runtime/topic_writers.h"
#include "streams/runtime/cut_log.h"

namespace highwater::streams {
class PageCache;
}

namespace highwater::sql {

class PersistentQueries {
 public:
  PersistentQueries(const ServerSettings& settings, const CommandLog& commands, ProcessingLogWriter& processing_log,
                    ServerGroup& servers, streams::CutLog& cuts, Logger log);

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

  // Before start(). `notify` runs after each command, when keys have moved and when a query fails or recovers.
  // It must not block.
  void on_reconciled(std::function<void()> notify) { on_reconciled_.push_back(std::move(notify)); }
  // Adds a warning to the query's status on this server.
  void warn(const PersistentQuery& query, const std::string& text) const;

  // Whether a later command has replaced or ended this version of the query.
  bool is_outdated(const PersistentQuery& query) const;
  // Whether it has failed here because a topic has other partitions than its state.
  bool has_moved_keys(const PersistentQuery& query) const;
  // Null unless this version of the query runs here.
  RunningQueryPtr running(const PersistentQuery& query) const;
  QueryReport report(const PersistentQuery& query) const;
  QueryHealth health(const PersistentQuery& query) const;
  // Nothing unless the query has a supervisor here. The counter outlives that.
  std::optional<RecordErrorCounter> record_errors(const PersistentQuery& query) const;
  // The queries that a deleted topic has stopped. The pointer is the same until they change.
  ApplicationIds stopped() const;
  // For the scans of all their stores.
  const std::shared_ptr<streams::PageCache>& pages() const { return pages_; }
  void write_metrics(metrics::TextWriter& out) const;

 private:
  using SupervisorPtr = std::shared_ptr<QuerySupervisor>;
  // The part of a query that commands change, so that reconcile() need not call every supervisor.
  struct Entry {
    SupervisorPtr supervisor;
    QueryStage stage = QueryStage::live;
    PlanPtr plan;
    bool paused = false;
    std::uint64_t resumes = 0;
    streams::Writers writers;
    streams::CutRole cut_role = streams::CutRole::none;
    std::vector<IndexPtr> indexes = {};
  };
  // How a query of the log must run.
  struct Wanted {
    const PersistentQuery* query;
    streams::Writers writers;
    streams::CutRole cut_role;
  };
  using Entries = std::map<std::pair<std::string, std::uint64_t>, Entry>;  // by query id and sequence

  kafka::Milliseconds activate();
  void list_stopped();
  // These need the lock.
  std::vector<Wanted> choose_wanted(const LogState& state, std::list<PersistentQuery>& successors);
  Entry create(const Wanted& wanted);
  void update(Entry& entry, Wanted wanted);
  Entries::iterator terminate(Entries::iterator entry, const LogState& state);

  SupervisorPtr find(const PersistentQuery& query) const;
  void delete_unused_directories(const LogState& state) const;

  const ServerSettings& settings_;
  const CommandLog& commands_;
  ProcessingLogWriter& processing_log_;
  ServerGroup& servers_;
  streams::CutLog& cuts_;
  Logger log_;
  std::shared_ptr<streams::MemoryPool> memory_;
  std::shared_ptr<streams::PageCache> pages_;
  mutable std::mutex mutex_;
  Entries entries_;
  CutUses cut_uses_;
  std::vector<SupervisorPtr> replaced_;       // until the new version has taken over
  std::vector<SupervisorPtr> terminated_;     // until their state is deleted
  std::map<std::string, std::string> holds_;  // reasons by query id; none is empty
  ApplicationIds stopped_ = std::make_shared<std::set<std::string>>();
  bool is_active_ = false;
  std::vector<std::function<void()>> on_reconciled_;
  kafka::Task starter_;  // also runs when a query loses or regains a topic
};

// RUNNING, PAUSED or ERROR.
std::string_view state_name(const PersistentQuery& query, const QueryReport& report);
// More precisely: STARTING, REBALANCING, RESTORING, RUNNING, PAUSED, RETRYING or FAILED.
std::string_view phase_name(const QueryReport& report);

}  // namespace highwater::sql
