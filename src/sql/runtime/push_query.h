// Runs a push query, or a pull query on a stream, with a consumer of its own. It creates no group, topic or file, so it
// needs only READ on its sources, and a slow client delays nothing else. Its state is in memory.
#pragma once

#include <highwater/streams/application.h>

#include <mutex>
#include <optional>

#include "sql/runtime/command_log.h"
#include "sql/runtime/persistent_queries.h"
#include "sql/runtime/row_sorter.h"
#include "sql/runtime/settings.h"
#include "sql/runtime/topic_reader.h"

namespace highwater::sql {

// What EXPLAIN shows of a push query. Thread-safe.
class PushStatus {
 public:
  struct Snapshot {
    RecordCounts counts;
    std::vector<streams::Held> held;
    std::optional<streams::Wait> wait;
  };

  Snapshot get() const {
    const std::lock_guard lock(mutex_);
    return snapshot_;
  }
  void set(Snapshot snapshot) {
    const std::lock_guard lock(mutex_);
    snapshot_ = std::move(snapshot);
  }
  const RecordErrorCounter& record_errors() const { return record_errors_; }

 private:
  mutable std::mutex mutex_;
  Snapshot snapshot_;
  RecordErrorCounter record_errors_;
};

// The references must outlive the query.
struct PushContext {
  ExecutionContext execution;
  const ServerSettings& settings;
  Properties properties;
  StateBudget& budget;
  RowSink& sink;
  PushStatus& status;
  ClientsPtr user_clients;
  ClientsPtr server_clients;
  const CommandLog& commands;
  const PersistentQueries& queries;
};

// Without auto.offset.reset, a query reads tables from the beginning and streams from the end.
bool reads_from_beginning(const Source& source, const Properties& properties);

// Unlike in a persistent query, aggregates need no GROUP BY.
SqlResult<PlanPtr> plan_push_query(const Query& query, const Catalog& catalog, const Properties& properties);
// The same with the current partition counts, and with the tables that it must compute again.
SqlResult<PlanPtr> plan_push_query(const Query& query, const Engine& engine, const Properties& properties,
                                   Clients& clients);

// Fixes where the query starts. A pull query reads what the topics contain now.
SqlResult<std::unique_ptr<TopicReader>> open_sources(const Plan& plan, const Properties& properties, Clients& clients,
                                                     const RegistryPtr& registry);
// The plan must have the current partition counts. `sort` is for a pull query with ORDER BY.
SqlResult<StreamedQueryPtr> start_push_query(PlanPtr plan, const std::optional<SortPlan>& sort,
                                             std::unique_ptr<TopicReader> reader, const PushContext& context);

}  // namespace highwater::sql
