// Type-checks each kind of expression, given its bound operands, and builds its node. The binder adds the position to
// an error. Private to this module.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "sql/expression/binder.h"
#include "sql/expression/node.h"
#include "sql/types/postgres_time.h"

namespace highwater::sql {

// arithmetic.cc
// The narrowest of INTEGER, BIGINT and DECIMAL, or null if the text is no number.
NodePtr number_literal(std::string_view text);
enum class Overflow : std::uint8_t { wrap, fail };
SqlResult<NodePtr> bind_sign(char sign, const NodePtr& operand, Overflow overflow);
SqlResult<NodePtr> bind_arithmetic(char op, const NodePtr& left, const NodePtr& right, Overflow overflow);
// Doubles fail instead of becoming infinite, quotients have PostgreSQL's digits, and intervals stay intervals.
SqlResult<NodePtr> bind_postgres_arithmetic(char op, const NodePtr& left, const NodePtr& right);

// casts.cc
enum class CastRules : std::uint8_t { java, postgres };
// `::` rounds to an integer, as in PostgreSQL, and never wraps around.
SqlResult<NodePtr> bind_cast(const Expr& cast, const NodePtr& operand, const CustomTypes& types, Overflow overflow,
                             CastRules rules);
// Every spelling rounds, and text has PostgreSQL's format. Only CAST(x AS STRING) keeps ksqlDB's.
SqlResult<NodePtr> bind_postgres_cast(const Expr& cast, const NodePtr& operand, const Scope& scope);
// Applies `conversion`, which reads a row of one element, to each element.
NodePtr convert_elements(const NodePtr& array, const NodePtr& conversion);
// The text of an array as an ARRAY<STRING>.
NodePtr split_array(const NodePtr& text);
// Also between database types. Requires can_cast(), or a target of STRING. A constant that fails stays an expression.
NodePtr postgres_conversion(const NodePtr& node, const Type& to, const TimeZone& zone);
// The same values with another database type.
NodePtr retyped(const NodePtr& node, DatabaseType type);

// system_casts.cc
// `to` is a system type.
SqlResult<NodePtr> bind_system_cast(const NodePtr& operand, const Type& to, const Scope& scope);
// A regclass or the like, or an array of them, with names for the OIDs. Any other operand stays as it is.
NodePtr with_object_names(const NodePtr& operand, const Scope& scope);

// time_arithmetic.cc
// The operand of `+` or `-` that is an INTERVAL of months, or null.
const Expr* months_in(const Expr& expr);
// DATE_PART takes a number for an interval, which a time in milliseconds is not.
SqlResult<void> check_interval_part(const Expr& call, const Nodes& operands);
// A time plus or minus an INTERVAL, a DATE plus or minus days, or the difference of two times: days between DATEs,
// and otherwise milliseconds. Null for other arithmetic.
NodePtr bind_time_arithmetic(const Expr& expr, const NodePtr& left, const NodePtr& right);
// The same with PostgreSQL's types. Days and months are added to an instant on the clocks of `zone`.
NodePtr bind_postgres_time_arithmetic(const Expr& expr, const NodePtr& left, const NodePtr& right,
                                      const TimeZone& zone);

// predicates.cc
// In ksqlDB, a comparison with NULL is false, and a NULL operand of AND, OR or NOT ends a lambda.
// In PostgreSQL, NaN equals itself and is greater than any number.
enum class Logic : std::uint8_t { ksql, standard, postgres };
SqlResult<NodePtr> bind_comparison(std::string_view op, NodePtr left, NodePtr right, Logic logic);
SqlResult<NodePtr> bind_is_distinct(NodePtr left, NodePtr right);
SqlResult<NodePtr> bind_logical(ExprKind kind, const Nodes& operands, Logic logic);
SqlResult<NodePtr> bind_in_list(Nodes operands, Logic logic);
// Whether `test`, which reads a row of the value and one element, holds for any element.
NodePtr any_element_node(const NodePtr& value, const NodePtr& array, const NodePtr& test);
SqlResult<NodePtr> bind_case(const Nodes& operands);

// like.cc
SqlResult<NodePtr> bind_like(const NodePtr& text, const NodePtr& pattern, const std::string& escape);

// containers.cc
SqlResult<NodePtr> bind_field(const NodePtr& base, const std::string& name);
enum class NegativeIndex : std::uint8_t { from_end, missing };
SqlResult<NodePtr> bind_subscript(const NodePtr& base, NodePtr index, NegativeIndex negative);
SqlResult<NodePtr> bind_constructor(const Expr& expr, Nodes items);
// The lambdas' parameters are the frame's variables from `first_variable` on.
SqlResult<NodePtr> bind_filter(const NodePtr& collection, const NodePtr& predicate, std::size_t first_variable);
SqlResult<NodePtr> bind_transform(const NodePtr& collection, const Nodes& bodies, std::size_t first_variable);
SqlResult<NodePtr> bind_reduce(const NodePtr& collection, const NodePtr& initial, NodePtr body,
                               std::size_t first_variable);

}  // namespace highwater::sql
