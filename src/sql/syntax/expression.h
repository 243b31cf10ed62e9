// The syntax tree of expressions and type names. Nodes are immutable and shared. Identifiers are stored as they are
// compared: in upper case unless they were quoted. The parser limits the depth of a tree, so recursion over it is safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/error.h"

namespace highwater::sql {

// A type as written. `name` is ARRAY, MAP, STRUCT, DECIMAL, a primitive such as INT or VARCHAR, or a custom type.
// In a cast, "[]" is PostgreSQL's spelling of ARRAY.
struct TypeName {
  std::string name;
  std::vector<TypeName> arguments;       // ARRAY: the element; MAP: key and value; STRUCT: the fields
  std::vector<std::string> field_names;  // STRUCT
  std::vector<std::int64_t> parameters;  // DECIMAL(precision, scale) or VARCHAR(length)
  Position position;
};

// `x COLLATE "name"` is a call of this with x and the name as a string.
inline constexpr char collate_function[] = "WITH COLLATION";

// NOT LIKE, NOT IN, NOT BETWEEN, IS NOT NULL and IS NOT DISTINCT FROM are a logical_not around the plain form.
// `a || b` is a call of CONCAT, and ILIKE, SIMILAR TO, EXTRACT and the JSON operators become calls too. COUNT(*) is a
// call without arguments. The ORDER BY of an aggregate is a last argument: a STRUCT with field names like
// "1 DESC FIRST".
enum class ExprKind : std::uint8_t {
  null_literal,
  boolean_literal,   // text: "true" or "false"
  integer_literal,   // text: digits, perhaps after '-'; fits in 64 bits
  decimal_literal,   // text: as written, such as "-1.50", "1." or ".5"
  double_literal,    // text: with an exponent; finite
  string_literal,    // text: the content
  interval_unit,     // text: MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS; the first argument of DATEADD and the like
  interval_literal,  // text: milliseconds, or months if `names` is not empty
  column,            // text: the name; qualifier: the source, or empty
  lambda_variable,   // text: the name of a parameter of an enclosing lambda
  field,             // args[0]->text
  subscript,         // args[0][args[1]]
  sign,              // text: "-" or "+"; args[0]
  arithmetic,        // text: + - * / %; two args
  comparison,        // text: = <> < <= > >=; two args
  is_distinct,       // args[0] IS DISTINCT FROM args[1]
  is_null,           // args[0]
  logical_not,       // args[0]
  logical_and,       // two args; long chains are balanced
  logical_or,        // two args; long chains are balanced
  between,           // args: value, low, high
  like,              // args: value, pattern; text: the escape character, or empty
  in_list,           // args: value, then the list
  searched_case,     // args: when, then, when, then, ..., and ELSE if the count is odd
  simple_case,       // args: the operand, then as for searched_case
  cast,              // args[0] AS *type; text: "::" if it is written so
  call,              // text: the function in upper case
  lambda,            // names: the parameters; args[0]: the body
  make_array,        // args: the elements
  make_map,          // args: key, value, key, value, ...
  make_struct,       // names[i] := args[i]
  aggregate_call,    // a call with DISTINCT or FILTER; see split_aggregate()
  row_number,        // ROW_NUMBER() OVER (...); see split_row_number()
  over_call,         // any other function with OVER; see split_over()
  in_query,          // args[0] IN (*query); with a comparison in text: args[0] text ANY (*query)
  exists_query,      // EXISTS (*query)
  scalar_query,      // (*query); with "ARRAY" in text: ARRAY(*query)
  outer_value,       // *outer; text: its number in the subquery; only the planner makes it
  single_value,      // args[0], which fails if the number of rows args[1] exceeds 1; only the planner makes it
};

struct Expr;
struct OuterValue;
struct Query;
using ExprPtr = std::shared_ptr<const Expr>;

struct Expr {
  ExprKind kind = ExprKind::null_literal;
  std::string text;
  std::string qualifier;
  std::vector<ExprPtr> args;
  std::vector<std::string> names;
  std::shared_ptr<const TypeName> type;
  Position position;
  std::uint32_t depth = 1;  // set by make_expr()
  std::shared_ptr<const Query> query;
  std::int64_t calendar_days = 0;  // of an interval_literal: how much of it was written as days
  std::shared_ptr<OuterValue> outer = {};
  std::string interval_text = {};    // of an interval_literal: as written, unless the planner has made it
  std::string_view keyword = {};     // of a call in SQL's own syntax, if `text` is another name
  std::string_view value_name = {};  // of a value from a client of PostgreSQL: the name of a column that has only it
};

ExprPtr make_expr(Expr node);
ExprPtr make_column(std::string qualifier, std::string name, Position position = {});
ExprPtr make_call(std::string function, std::vector<ExprPtr> args, Position position = {});
// Has the position of its first operand.
ExprPtr make_operator(ExprKind kind, std::vector<ExprPtr> args, std::string text = {});
ExprPtr make_literal(ExprKind kind, std::string text);
ExprPtr make_interval(std::int64_t milliseconds, Position position = {});
// `value op ANY (array)`, as a call.
ExprPtr make_any(const std::string& op, const ExprPtr& value, const ExprPtr& array);
// The operator of such a call; empty for any other.
std::string_view any_operator(const Expr& call);
// The comparison that is true where `op` is false.
std::string_view opposite_comparison(std::string_view op);
// The milliseconds of an INTERVAL without months.
std::optional<std::int64_t> fixed_interval(const Expr& expr);

// For the call of a defined function, which may be older than TIMESTAMPDIFF: what was read as a unit is a column.
ExprPtr without_time_unit(const Expr& call);

// Replaces each outermost node for which `replace` does not return null. Neither function enters a subquery.
ExprPtr rewrite(const ExprPtr& expr, const std::function<ExprPtr(const ExprPtr&)>& replace);
// The outermost nodes that match, in order. Null expressions are skipped.
std::vector<ExprPtr> find_all(const std::vector<ExprPtr>& expressions, const std::function<bool(const Expr&)>& matches);

// `call` is the plain call; `filter` may be null.
struct AggregateCall {
  ExprPtr call;
  bool is_distinct = false;
  ExprPtr filter;
};
ExprPtr make_aggregate(const AggregateCall& parts);
// Also accepts a plain call.
AggregateCall split_aggregate(const ExprPtr& expr);

inline bool is_literal(const Expr& expr) { return expr.kind <= ExprKind::string_literal; }

// Structural equality, without regard to positions.
bool same_expr(const Expr& left, const Expr& right);

// SQL text that parses to the same tree.
std::string to_sql(const Expr& expr);
std::string to_sql(const TypeName& type);
// The name, in backticks if it needs them.
std::string quote_identifier(std::string_view name);
std::string quote_string(std::string_view text);

// " Did you mean NAME?" for the end of an error text, or nothing if `name` is empty.
std::string did_you_mean(std::string_view name);

// ASCII letters only.
std::string upper_case(std::string_view text);
// PostgreSQL folds names to lower case, and the engine to upper case. So a name whose letters all have one case gets
// the other, in both directions.
std::string swap_case(std::string_view name);

}  // namespace highwater::sql
