// Functions with OVER, and their results for consecutive rows of a partition.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "sql/expression/binder.h"
#include "sql/syntax/statement.h"

namespace highwater::sql {

struct OverFunction {
  enum class Kind : std::uint8_t { aggregate, neighbour, ntile, percent_rank, cume_dist, row_number, rank, dense_rank };

  Kind kind = Kind::aggregate;
  Type type;
  // The rows that decide the result: one for LAG and LEAD, and all earlier ones for a rank.
  Frame frame;
  std::vector<BoundExpr> arguments;  // of LAG and LEAD: the value, and the default if there is one
  AggregatePtr aggregate;
  bool can_remove = false;  // any row can leave the aggregate without a trace
  bool is_extreme = false;  // MIN or MAX

  // It depends on the row's place among all rows of its partition.
  bool is_fraction() const { return kind >= Kind::ntile && kind <= Kind::cume_dist; }
  bool is_rank() const { return kind >= Kind::row_number; }
};
// Requires is_over(expr).
SqlResult<OverFunction> bind_over(const Expr& expr, const Scope& scope);

struct SortOrder {
  bool descends = false;
  bool nulls_first = false;
};

// The first value of ORDER BY, rising in the order of the rows. NULL is further from any value than a frame reaches.
using RangePosition = __int128;
RangePosition range_position(const Value& value, SortOrder order);

struct OverRow {
  std::vector<std::vector<Value>> arguments;  // by function, like `running` and `results`
  std::int64_t peer_group = 0;                // rises from row to row, except between rows with equal sort keys
  RangePosition position = 0;
  std::vector<Value> running;  // if the frame has no start: the state after this row
  std::vector<Value> results;
};

// Sets the results of rows[first] to rows[end - 1], and the running states from `first` on. `rows` has all rows of
// their frames, except that the running state of a row stands for those before it.
Result<void> evaluate_over(std::span<const OverFunction> functions, std::span<OverRow> rows, std::size_t first,
                           std::size_t end);

// Returns the running state of a rank after the next row, given how its sort key compares with the previous one.
// The state before the first row is NULL.
Value next_rank_state(const Value& state, std::strong_ordering order);
Value rank_result(OverFunction::Kind kind, const Value& state);

}  // namespace highwater::sql
