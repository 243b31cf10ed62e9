// A query as steps with bound expressions. Planning is a pure function of the query, the catalog and the properties.
// Steps pass on records with a key and a row; the row repeats those key columns that expressions use.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "services/sql/expression/binder.h"
#include "services/sql/plan/analysis.h"

namespace highwater::sql {

using BoundExprs = std::vector<BoundExpr>;

struct ReadStep {
  SourcePtr source;
  Columns columns;  // some of its readable_columns()
};

struct RekeyStep {
  BoundExprs key;
  BoundExprs from_old_key;  // the same over the old key if possible, for records without a value
  bool drops_nulls = false;
};

struct RepartitionStep {
  std::string name;
  std::int32_t partitions = 1;
};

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
};

// The key bytes that decided the records' partitions: those of a source's key format, or of the internal format.
struct Partitioning {
  SourcePtr source;
  std::optional<SourceWindow> window;

  // Keys in a registry format contain the schema id that their producer happened to use.
  bool is_reproducible() const { return !source || !uses_registry(source->key_format.kind); }
};

struct Step {
  using Operation = std::variant<ReadStep, RekeyStep, RepartitionStep, TableStep, JoinStep, FilterStep, ExplodeStep,
                                 AggregateStep, ProjectStep>;

  Operation operation;
  std::vector<std::size_t> inputs;
  std::string detail;  // for EXPLAIN
  // The rest describes the output.
  SourceKind kind = SourceKind::stream;
  Partitioning partitioning;
  std::size_t key_width = 0;
  std::size_t width = 0;
  std::string schema;

  std::string_view name() const;
};

struct Plan {
  Analysis analysis;
  std::vector<Step> steps;  // inputs come first
  // A persistent query has its keys first, and its last step yields the value columns. A push query has the order of
  // SELECT, and its last step yields all columns.
  Columns columns;
  std::optional<SourceWindow> window;
  bool fails_on_invalid_timestamp = false;
  bool fails_on_undecodable_record = false;
  bool fails_on_production_error = true;

  bool reads(std::string_view source) const;
  // Whether each record is processed on its own, without stores and internal topics.
  bool is_stateless() const { return analysis.kind == SourceKind::stream && analysis.joins.empty(); }
  bool aggregates_table() const;
  // The tree of steps, for EXPLAIN.
  std::string text() const;
};
using PlanPtr = std::shared_ptr<const Plan>;

// By the name of a source. The catalog has the count that its topic had when it was defined.
using PartitionCounts = std::map<std::string, std::int32_t>;
Catalog with_partitions(Catalog catalog, const PartitionCounts& counts);

// With a `sink`, numbers are widened to its DECIMAL columns.
SqlResult<PlanPtr> plan_query(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                              const Source* sink = nullptr);
// Materializes a table for pull queries.
SqlResult<PlanPtr> plan_source_table(const SourcePtr& table, const Properties& properties);

SqlResult<void> check_key_type(const Type& type, const Expr& key);
std::string property_or(const Properties& properties, std::string_view name, std::string_view fallback);

}  // namespace highwater::sql
