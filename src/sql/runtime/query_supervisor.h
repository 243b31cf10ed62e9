// Runs this server's instance of one persistent query, as a task: starts it, restarts it after a failure or a
// replacement, and deletes its state after it is terminated. Thread-safe.
#pragma once

#include <highwater/streams/application.h>

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>

#include "common/foundation/base/time.h"
#include "common/machines/supervisor/supervisor.h"
#include "sql/engine/engine.h"
#include "sql/execution/fault_ledger.h"
#include "sql/execution/topology.h"
#include "sql/runtime/record_errors.h"
#include "sql/runtime/settings.h"

namespace highwater::streams {
class CutLog;
enum class CutRole : std::uint8_t;
}  // namespace highwater::streams

namespace highwater::sql {

// Names the query's group, internal topics and state directory.
std::string application_id(const ServerSettings& settings, const PersistentQuery& query);
kafka::Config application_config(const ServerSettings& settings, const PersistentQuery& query);

struct RunningQuery {
  PlanPtr plan;
  std::optional<TableView> table;
  streams::Application application;
};
using RunningQueryPtr = std::shared_ptr<RunningQuery>;

struct QueryMessage {
  std::int64_t time_ms = 0;
  std::string text;
};

struct DropKind {
  std::uint64_t streams::Drops::* count;
  std::string_view label;   // in metrics
  std::string_view member;  // in JSON
};
inline constexpr DropKind drop_kinds[] = {{&streams::Drops::late, "late", "late"},
                                          {&streams::Drops::null_key, "null_key", "nullKey"},
                                          {&streams::Drops::null_value, "null_value", "nullValue"},
                                          {&streams::Drops::invalid_time, "invalid_time", "invalidTime"},
                                          {&streams::Drops::expired, "expired", "expired"}};

// Of records that a query could not process as usual.
struct RecordCounts {
  std::uint64_t late = 0;
  std::uint64_t out_of_order = 0;
  std::uint64_t missed_lookups = 0;
  std::uint64_t outliers = 0;
  streams::Drops drops;

  void operator+=(const RecordCounts& other) {
    late += other.late;
    out_of_order += other.out_of_order;
    missed_lookups += other.missed_lookups;
    outliers += other.outliers;
    drops += other.drops;
  }
};

struct CountKind {
  std::uint64_t RecordCounts::* count;
  std::string_view member;  // in the reports of servers to each other
  std::string_view shown;   // in responses
};
inline constexpr CountKind count_kinds[] = {{&RecordCounts::late, "late", "lateRecords"},
                                            {&RecordCounts::out_of_order, "outOfOrder", "outOfOrderRecords"},
                                            {&RecordCounts::missed_lookups, "missedLookups", "missedLookups"},
                                            {&RecordCounts::outliers, "outliers", "outlierRecords"}};

struct QueryReport {
  // Its counters start at 0 after a restart. `failed` lasts until the next start; `error` while it cannot progress.
  streams::Status status;
  supervisor::Status life;  // over all restarts
  std::string hold_reason;
  std::deque<QueryMessage> errors;    // the last ten
  std::deque<QueryMessage> warnings;  // the last ten
  std::uint64_t warning_count = 0;
  RecordCounts counts;         // over all restarts
  RecordErrors record_errors;  // the same
};

// The part of a report that is cheap enough for each pull query.
struct QueryHealth {
  bool is_held = false;
  bool has_failed = false;                   // or cannot progress
  std::shared_ptr<FaultLedger> faults = {};  // null unless the query has a supervisor here
};

class QuerySupervisor {
 public:
  // `options.on_change` is called when lacks_topic(), has_moved_keys() or health() changes.
  QuerySupervisor(const ServerSettings& settings, PersistentQuery query, std::string hold_reason,
                  streams::ApplicationOptions options, streams::CutLog& cuts, streams::CutRole cut_role,
                  ProcessingLog processing_log, Logger log);
  ~QuerySupervisor() { close(); }

  // After CREATE OR REPLACE, PAUSE, RESUME or a change of the indexes.
  void update(const PersistentQuery& query);
  void hold(const std::string& reason);
  void set_writers(const streams::Writers& writers);
  // Restarts the query.
  void set_cut_role(streams::CutRole role);
  enum class Ending : bool { replaced, dropped };
  void terminate(Ending ending);
  // Begins to close the query, and keeps its state. Does not wait.
  void stop();
  // The same, and waits. It needs no free thread of the pool.
  void close();
  // Waits until no terminated or replaced version runs. Returns false at the deadline.
  bool wait_until_current(Instant deadline);
  bool is_finished() const;
  // Whether a topic of the query was deleted, so that it cannot write anything.
  bool lacks_topic() const;
  bool has_moved_keys() const;
  void warn(const std::string& text);

  // Null while the query starts or waits for a restart.
  RunningQueryPtr running() const;
  QueryReport report() const;
  QueryHealth health() const;
  const RecordErrorCounter& record_errors() const { return record_errors_; }

 private:
  using Lock = std::unique_lock<std::mutex>;

  kafka::Milliseconds step();
  // These release the lock while they wait.
  void start(Lock& lock);
  void release(Lock& lock);
  kafka::Milliseconds delete_state(Lock& lock);
  // These need the lock.
  bool observe();
  void on_error(const kafka::Error& error);
  void note_error(const std::optional<kafka::Error>& error);
  void apply_indexes();
  void apply_pause();
  // A hold concerns the owner of the running query, whom a successor may replace.
  bool is_paused() const {
    return query_.paused || query_.stage == QueryStage::publishing ||
           (query_.stage == QueryStage::live && !hold_reason_.empty());
  }
  bool is_outdated(const PlanPtr& plan) const { return is_stopping_ || is_terminated_ || query_.plan != plan; }

  kafka::Result<RunningQueryPtr> open(const PersistentQuery& query, streams::ApplicationOptions options,
                                      streams::CutRole cut_role);

  const ServerSettings& settings_;
  streams::ApplicationOptions options_;  // the lock guards its writers
  std::function<void()> on_topic_change_;
  RecordErrorCounter record_errors_;
  std::shared_ptr<FaultLedger> faults_;
  ProcessingLog processing_log_;
  Logger log_;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  PersistentQuery query_;
  std::string hold_reason_;
  streams::CutLog& cuts_;
  streams::CutRole cut_role_;
  supervisor::Supervisor supervisor_;
  PlanPtr active_plan_;      // from before the start until after the close
  RunningQueryPtr running_;  // from the start until the close begins
  std::string obstacle_;     // of running_
  std::deque<QueryMessage> errors_;
  std::deque<QueryMessage> warnings_;
  std::uint64_t warning_count_ = 0;
  RecordCounts counts_;  // of the applications that have closed
  bool lacks_topic_ = false;
  bool has_error_ = false;
  bool has_moved_keys_ = false;
  std::optional<Instant> deletion_deadline_;  // once the local state is deleted
  bool is_terminated_ = false;
  Ending ending_ = Ending::replaced;
  bool is_stopping_ = false;
  bool is_finished_ = false;
  kafka::Task task_;
};

}  // namespace highwater::sql
