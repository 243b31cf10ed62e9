// Builds the operators of a plan. The caller runs the graph with streams::Application or streams::LocalExecutor.
// Building contacts neither the cluster nor the registry.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/execution/delays.h"
#include "sql/execution/processing_log.h"
#include "sql/formats/change_event_format.h"
#include "sql/plan/plan.h"

namespace highwater::streams {
class IndexList;
}

namespace highwater::sql {

class KeyOrder;
class StoredColumns;

// How a pull query reads the table that a persistent query maintains.
struct TableView {
  std::string store;  // its keys are Rows of the key columns
  std::shared_ptr<const KeyOrder> order;
  // If false, Application::locate() does not find a key's partition: look the key up in each one.
  bool locates_keys = true;
  // The source's producers placed the keys, perhaps with another partitioner than the one of locate().
  bool has_foreign_placement = false;
  // Turns an entry of the store into a Row of the table's readable_columns(), or null if HAVING hides it.
  // ROWPARTITION and ROWOFFSET are NULL. Each pull query needs its own copy.
  streams::Mapper read;
  // A faster way to the same Row. Null if the entries must be transformed.
  std::shared_ptr<const StoredColumns> columns = {};
  // Only a materialized view has these two. See sql/execution/index_order.h.
  std::shared_ptr<streams::IndexList> indexes = {};
  std::string version = {};
};

struct Topology {
  streams::Graph graph;
  streams::ErrorHandler on_error;  // writes to the processing log, and decides whether the query goes on
  std::optional<TableView> table;
  // If the query keeps the rows of its source table: derives the result from them, and so is right for rows that
  // arrived before CREATE OR REPLACE.
  std::optional<TableView> derived_table;
  std::vector<Delay> delays;
};

class FaultLedger;

struct ExecutionContext {
  RegistryPtr registry;
  ProcessingLog log = [](const ProcessingError&) {};
  std::string sink_topic = {};               // instead of the target's, whose subjects still apply
  std::shared_ptr<FaultLedger> faults = {};  // of a persistent query that runs on a server
  bool may_follow_cuts = false;              // so a view has a store for the results of a cut that has not ended
  std::string topic_prefix = {};             // see rows_topic_name()
};

SqlResult<Topology> persistent_topology(const Plan& plan, const Source& target, const ExecutionContext& context);

struct ResultTiming {
  // By how many milliseconds the timestamps may run backwards, because windows emit when they close.
  std::int64_t disorder = 0;
  RowOrder order = RowOrder::by_time;
};
ResultTiming result_timing(const Plan& plan);

struct PushedRow {
  std::span<const Value> columns;  // those of Plan::columns; valid during the call
  bool is_tombstone = false;       // a table's row was deleted: only keys and window bounds are set
};
// Called on the processing threads. The caller applies LIMIT.
using RowConsumer = std::function<void(const PushedRow&)>;

SqlResult<Topology> push_topology(const Plan& plan, const RowConsumer& consumer, const ExecutionContext& context);

}  // namespace highwater::sql
