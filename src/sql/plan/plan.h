// A query as steps with bound expressions. Planning is a pure function of the query, the catalog and the properties.
// Steps pass on records with a key and a row; the row repeats those key columns that expressions use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "sql/expression/binder.h"
#include "sql/plan/analysis.h"
#include "sql/plan/relational_steps.h"

namespace highwater::sql {

struct ReadStep {
  SourcePtr source;
  Columns columns;            // some of its readable_columns()
  bool ignores_time = false;  // each record has timestamp 0, so it comes before those of other sources
};

struct RekeyStep {
  BoundExprs key;
  BoundExprs from_old_key;  // the same over the old key if possible, for records without a value
  bool drops_nulls = false;
};

struct RepartitionStep {
  std::string name;
  std::int32_t partitions = 1;
  SourcePtr of_source;  // if set, it is needed only if that source's producers use another partitioner than Java's
  bool accepts_other_partitioners = false;  // then only if they use several

  // Whether it decides which of a key's rows in several partitions is the latest.
  bool merges_table() const { return of_source && of_source->kind == SourceKind::table; }
};

// Whether the plan must allow for producers that differ in how they partition keys. Queries use Java's partitioner.
inline bool has_unknown_placement(const Source& source, const Rules& rules) {
  return !rules.layout.lacks_source_repartitions && !source.derived && source.partitions > 1;
}

struct TableStep {
  std::string store;  // empty: only stored if a later step needs it
};

// The row is the left one, the right one, and then the key if `appends_key`.
struct JoinStep {
  AnalyzedJoin join;
  std::string name;
  BoundExpr foreign_key;
  bool appends_key = false;
};

struct FilterStep {
  BoundExpr predicate;
};

// Appends one element of each function's result to the row.
struct ExplodeStep {
  BoundExprs functions;
};

// The row is the key, the aggregates, and then the window's bounds if there is one.
struct AggregateStep {
  std::vector<BoundAggregate> aggregates;
  BoundExprs table_key;  // only for a table; a stream arrives with its grouping key
  std::optional<WindowClause> window;
  bool is_final = false;
};

struct ProjectStep {
  BoundExprs columns;
  bool is_stored = false;  // in a table for pull queries
};

// The key bytes that decided the records' partitions: those of a source's key format, or of the internal format.
struct Partitioning {
  SourcePtr source;
  std::optional<SourceWindow> window;
  bool is_repartitioned = false;  // by this query, and not only by the source's producers

  // Keys in a registry format contain the schema id that their producer happened to use.
  bool is_reproducible() const { return !source || !uses_registry(source->key_format.kind); }
};

struct Step {
  using Operation = std::variant<ReadStep, RekeyStep, RepartitionStep, TableStep, JoinStep, FilterStep, ExplodeStep,
                                 AggregateStep, ProjectStep, ChangesStep, RowtimeStep, ExchangeStep, LatestStep,
                                 RowJoinStep, GroupStep, RankStep, ResultStep, OverStep, WindowsStep, UnionStep,
                                 TimeFilterStep, IdentityStep, ClockStep, RecursionStep>;

  Operation operation;
  std::vector<std::size_t> inputs;
  std::string detail;  // for EXPLAIN
  // The rest describes the output.
  SourceKind kind = SourceKind::stream;
  Partitioning partitioning;
  std::size_t key_width = 0;
  std::size_t width = 0;
  std::string schema;
  bool changes = false;  // only in a relational plan: each record has an old and a new row

  std::string_view name() const;
};

// Where a query began to read a partition, if not at offset 0.
struct ReadStart {
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::string topic_id;
};

// What highwater.cache.skips.versions asks for; see skips_versions().
enum class Versions : std::uint8_t { as_needed, kept, skipped };

struct Plan;
// A table whose topic lacks versions that a lookup needs. The query runs the table's plan too, in time order.
struct RecomputedTable {
  SourcePtr table;
  std::shared_ptr<const Plan> plan;
};

struct Plan {
  Analysis analysis;
  Rules rules;
  bool is_relational = false;  // it has the steps of relational_steps.h
  std::vector<Step> steps;     // inputs come first
  // A persistent query has its keys first, and its last step yields the value columns. A push query has the order of
  // SELECT, and its last step yields all columns.
  Columns columns;
  std::vector<std::string> selected;  // the names of the columns, as SELECT has them
  std::optional<SourceWindow> window;
  std::set<std::string> time_columns;  // see Source
  // No window changes once the result has one that is this much later; none if that is unknown.
  std::optional<std::int64_t> window_lifetime;
  // Of a table: the number of the last replacement that changed the results of rows that it had stored, or 0.
  std::uint64_t revision = 0;
  bool fails_on_invalid_timestamp = false;
  bool fails_on_undecodable_record = false;
  bool fails_on_production_error = true;
  // These are set afterwards; see engine/lookups.h.
  Versions versions = Versions::as_needed;
  bool is_looked_up = false;                          // a later query has asked for the versions of the result
  std::map<std::string, RecomputedTable> recomputed;  // by name, also those that their plans read
  std::vector<ReadStart> starts;
  std::set<std::string> java_partitioned;  // topics for which a RepartitionStep is not needed
  // By a topic that has grown: the partitioner that sends its records to the tasks that have their state.
  Properties routes;
  // These three are set last; see engine/shared_tables.h.
  std::string published_as;               // the id of a captured table's query, if that publishes its rows
  Properties shared_rows;                 // by the name of a captured table: such an id, if the plan reads those rows
  std::shared_ptr<const Plan> of_events;  // with `shared_rows`: the plan that reads the events instead

  bool reads(std::string_view source) const;
  bool omits(const RepartitionStep& step) const {
    return step.of_source && java_partitioned.contains(step.of_source->topic);
  }
  // Whether each record is processed on its own, without stores and internal topics.
  bool is_stateless() const;
  // Whether a step retracts what an earlier record has added, so that a repeated record would leave it wrong.
  bool aggregates_table() const;
  // Whether a step has a window.
  bool uses_stream_time() const;
  // Whether the result depends on the order of records from different partitions.
  bool depends_on_order() const;
  // For results that may surprise the author of the query.
  std::vector<std::string> warnings() const;
  // What the step stores and for how long, or nothing.
  std::string state_text(const Step& step) const;
  // The tree of steps, for EXPLAIN.
  std::string text() const;
};
using PlanPtr = std::shared_ptr<const Plan>;

// `prefix` is that of the server's topics.
std::string rows_topic_name(std::string_view prefix, std::string_view query_id);

// By the name of a source. The catalog has the count that its topic had when it was defined.
using PartitionCounts = std::map<std::string, std::int32_t>;
Catalog with_partitions(Catalog catalog, const PartitionCounts& counts);

// With a `sink`, numbers are widened to its DECIMAL columns.
SqlResult<PlanPtr> plan_query(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                              const Source* sink = nullptr, const StateLayout& layout = {});
SqlResult<void> read_error_settings(const Properties& properties, Plan& plan);

// Materializes a table for pull queries.
SqlResult<PlanPtr> plan_source_table(const SourcePtr& table, const Properties& properties, const StateLayout& layout);

// Without GRACE PERIOD, a window accepts records until a day after its start, as in ksqlDB.
std::int64_t default_grace(std::int64_t size);
std::int64_t grace_of(const WindowClause& window, Emit emit);
inline constexpr std::int64_t max_window_lifetime = std::int64_t{1} << 58;
// For how long later operators keep their state of a window.
std::int64_t window_lifetime(const WindowClause& window, Emit emit);

SqlResult<void> check_column_type(const Type& type, const Expr& column);
SqlResult<void> check_key_type(const Type& type, const Expr& key);
std::string property_or(const Properties& properties, std::string_view name, std::string_view fallback);

}  // namespace highwater::sql
