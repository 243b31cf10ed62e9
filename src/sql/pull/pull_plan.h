// A pull query that filters and projects one table: which entries of the store to read, and how to turn them into rows.
// Planning is pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "sql/formats/row.h"
#include "sql/plan/relation.h"
#include "sql/pull/key_ranges.h"

namespace highwater::sql {

// The query uses no row that this many others precede in the value.
struct ScanCutoff {
  BoundExpr value;
  bool descends = false;
  bool nulls_first = false;
  std::int64_t rows = 0;
};

// Other ranges that have all rows of a scan. A store may lack the index.
struct IndexRanges {
  std::shared_ptr<const OrderedKey> key;
  KeyRanges ranges;
};

class ScanSearch;

struct PullPlan {
  SourcePtr table;
  Columns columns;  // of the result
  // Both read a row of the table's readable_columns().
  BoundExprs select;
  BoundExpr where;  // may be empty
  // These only narrow the search: `where` still applies to every row.
  std::optional<std::vector<Row>> keys;  // distinct; nothing means a scan
  std::optional<KeyRanges> ranges;       // of a scan
  std::optional<IndexRanges> indexed;    // preferred to `ranges`
  std::optional<ScanCutoff> cutoff;
  // The readable columns that `where` and `cutoff` read, and the others that `select` reads.
  std::vector<std::size_t> tested_columns;
  std::vector<std::size_t> selected_columns;
  std::int64_t earliest_start = 0;
  std::int64_t latest_start = std::numeric_limits<std::int64_t>::max();
  bool has_few_keys = false;       // the condition allows no more than could be listed
  bool fails_on_error = false;     // otherwise an expression that fails is NULL, as in ksqlDB
  std::optional<Query> of_stream;  // if `table` is a stream: the pull query that gives these rows
  ExprPtr condition;               // that `where` was bound from
  bool has_parameters = false;
  bool calls_functions = false;  // so one row may take long
  std::shared_ptr<const ScanSearch> search;
};

struct ScanPolicy {
  bool allows_table_scan = true;
  bool allows_range_scan = true;  // one comparison with the only key column, a STRING, without a window
  Exprs parameters = {};          // constants, for the calls of parameter_function
};

// Refuses a SELECT that does more than filter, project, sort and page one input. The error is worded for a stream,
// since on tables such a query is planned by plan_pull_tree().
SqlResult<void> check_pull_clauses(const Query& query, const Catalog& catalog);
SqlResult<PullPlan> plan_pull_query(const Query& query, const Catalog& catalog, const ScanPolicy& policy = {},
                                    const std::optional<ScanPage>& page = {});
// The expressions are resolved, and `where` may be null. `position` is for errors.
SqlResult<PullPlan> plan_scan(const AliasedSource& from, const std::vector<ResultColumn>& columns, const ExprPtr& where,
                              const RelationContext& context, const ScanPolicy& policy, Position position,
                              const std::optional<ScanPage>& page);
// The next two need the catalog with which the scan was planned.
// The same scan for other values of the parameters.
SqlResult<PullPlan> with_parameters(PullPlan plan, const Exprs& parameters);
// A scan that gives at least the rows in which the column has one of the values, which are integers or strings. Nothing
// if it would be no narrower. It has no `keys`, so another server may answer with the rows of the whole scan.
std::optional<PullPlan> narrowed_to(const PullPlan& plan, const ExprPtr& column, std::span<const Value> values);
std::unexpected<Error> misplaced_parameter();

}  // namespace highwater::sql
