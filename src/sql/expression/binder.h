// Resolves and type-checks an expression once, for evaluation on many rows. Constant parts are evaluated here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "sql/expression/defined_function.h"
#include "sql/expression/expression_rules.h"
#include "sql/expression/row_batch.h"
#include "sql/functions/aggregate.h"
#include "sql/types/type.h"

namespace highwater::sql {

struct Slot {
  std::size_t index = 0;  // in the row
  Type type;
};

// What a subquery reads of the enclosing row, which is set before each of its runs. An expression with such a value
// is not thread-safe.
struct OuterValue {
  Type type;
  Value value = {};
};

class SystemFunctions;

// Used only while binding.
struct Scope {
  // Asked for every node except literals, outermost first, so a row may also hold aggregates and grouping expressions.
  // A column without a slot is an error. May be empty.
  std::function<std::optional<Slot>(const Expr&)> find;
  CustomTypes types;
  Properties properties;  // ksql.functions.*
  const DefinedFunctions* functions = nullptr;
  ExpressionRules rules;
  const SystemFunctions* system = nullptr;  // outlives the bound expression
};

// Immutable, cheap to copy and thread-safe.
class BoundExpr {
 public:
  BoundExpr() = default;
  explicit BoundExpr(std::shared_ptr<const ExprNode> root) : root_(std::move(root)) {}
  explicit operator bool() const { return root_ != nullptr; }

  const Type& type() const;
  // What fails yields NULL and sets `error`, for the processing log. Otherwise `error` is left alone.
  Value evaluate(std::span<const Value> row, std::string& error) const;
  // For a BOOLEAN: NULL is false.
  bool test(std::span<const Value> row, std::string& error) const;
  // For a BOOLEAN: the rows in `wanted` for which test() would give true or false without an error.
  Truths test_rows(RowBatch rows, RowSet wanted) const;
  // Null unless the value is the same for every row.
  const Value* constant() const;
  // The index in the row, if the expression is only a column.
  std::optional<std::size_t> column() const;
  // Gives equal values the same bytes. See with_full_scales().
  BoundExpr as_key() const;

 private:
  std::shared_ptr<const ExprNode> root_;
};

// ROWTIME, WINDOWSTART and WINDOWEND may be compared with ISO 8601 strings. An INTERVAL is a BIGINT of milliseconds.
SqlResult<BoundExpr> bind_expression(const Expr& expr, const Scope& scope);
// Requires a BOOLEAN. `clause` is for the error.
SqlResult<BoundExpr> bind_predicate(const Expr& expr, const Scope& scope, std::string_view clause);
// The type that a column has under these rules.
Type type_under_rules(const Type& type, const ExpressionRules& rules);
// What to sort by in place of `expr`: itself, unless its type has another order than its values (comparison_keys.h).
SqlResult<ExprPtr> sort_expression(const ExprPtr& expr, const Scope& scope);
// For a row with these types: expressions whose values are the same for all equal rows. None if the row itself will do.
SqlResult<std::vector<BoundExpr>> bind_equality_keys(std::span<const Type> types, const ExpressionRules& rules);
// The same for the arguments of an aggregate with DISTINCT.
SqlResult<std::vector<BoundExpr>> bind_distinct_keys(std::span<const BoundExpr> arguments,
                                                     const ExpressionRules& rules);
// Evaluates an expression without columns and coerces it to a column's type, as for INSERT VALUES.
SqlResult<Value> evaluate_as(const Expr& expr, const Type& type, const Scope& scope = {});
// Completes a function that has its name, parameters and result: sets `body`, `terms`, `depth` and `is_deterministic`.
SqlResult<void> bind_body(DefinedFunction& function, const Expr& body, Scope scope);

enum class FunctionKind : std::uint8_t { unknown, scalar, aggregate, table };
FunctionKind function_kind(std::string_view name);
// Whether it is a built-in function whose name no defined function can have.
bool is_reserved_function(std::string_view name);

struct BoundAggregate {
  AggregatePtr function;
  std::vector<BoundExpr> arguments;  // for add() and undo(); without constants such as TOPK's k
  AggregatePtr rounding = {};        // the function that retract_exactly() has replaced, if any
  bool is_null_without_values = false;
  bool is_exact = false;  // rows leave `function` without a trace already

  // For rows that are retracted: sums of doubles get a state from which a row leaves without a trace.
  void retract_exactly(std::string_view name);
};
// Except for COUNT, a call without arguments reads the unqualified column ROWTIME.
SqlResult<BoundAggregate> bind_aggregate(const Expr& call, const Scope& scope);

// The result is an ARRAY with one element for each output row, or NULL for none.
SqlResult<BoundExpr> bind_table_function(const Expr& call, const Scope& scope);

}  // namespace highwater::sql
