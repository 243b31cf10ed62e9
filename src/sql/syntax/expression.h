// The syntax tree of expressions and type names. Nodes are immutable and shared. Identifiers are stored as they are
// compared: in upper case unless they were quoted. The parser limits the depth of a tree, so recursion over it is safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/error.h"

namespace highwater::sql {

// A type as written. `name` is ARRAY, MAP, STRUCT, DECIMAL, a primitive such as INT or VARCHAR, or a custom type.
struct TypeName {
  std::string name;
  std::vector<TypeName> arguments;       // ARRAY: the element; MAP: key and value; STRUCT: the fields
  std::vector<std::string> field_names;  // STRUCT
  std::vector<std::int64_t> parameters;  // DECIMAL(precision, scale)
  Position position;
};

// NOT LIKE, NOT IN, NOT BETWEEN, IS NOT NULL and IS NOT DISTINCT FROM are a logical_not around the plain form.
// `a || b` is a call of CONCAT. COUNT(*) is a call without arguments.
enum class ExprKind : std::uint8_t {
  null_literal,
  boolean_literal,  // text: "true" or "false"
  integer_literal,  // text: digits, perhaps after '-'; fits in 64 bits
  decimal_literal,  // text: as written, such as "-1.50", "1." or ".5"
  double_literal,   // text: with an exponent; finite
  string_literal,   // text: the content
  interval_unit,    // text: MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS; the first argument of DATEADD and the like
  column,           // text: the name; qualifier: the source, or empty
  lambda_variable,  // text: the name of a parameter of an enclosing lambda
  field,            // args[0]->text
  subscript,        // args[0][args[1]]
  sign,             // text: "-" or "+"; args[0]
  arithmetic,       // text: + - * / %; two args
  comparison,       // text: = <> < <= > >=; two args
  is_distinct,      // args[0] IS DISTINCT FROM args[1]
  is_null,          // args[0]
  logical_not,      // args[0]
  logical_and,      // two args; long chains are balanced
  logical_or,       // two args; long chains are balanced
  between,          // args: value, low, high
  like,             // args: value, pattern; text: the escape character, or empty
  in_list,          // args: value, then the list
  searched_case,    // args: when, then, when, then, ..., and ELSE if the count is odd
  simple_case,      // args: the operand, then as for searched_case
  cast,             // args[0] AS *type
  call,             // text: the function in upper case
  lambda,           // names: the parameters; args[0]: the body
  make_array,       // args: the elements
  make_map,         // args: key, value, key, value, ...
  make_struct,      // names[i] := args[i]
  aggregate_call,   // a call with DISTINCT or FILTER; see split_aggregate()
  row_number,       // ROW_NUMBER() OVER (...); see split_row_number()
};

struct Expr;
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
};

ExprPtr make_expr(Expr node);
ExprPtr make_column(std::string qualifier, std::string name, Position position = {});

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

}  // namespace highwater::sql
