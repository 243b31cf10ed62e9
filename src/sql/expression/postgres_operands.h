// How PostgreSQL gives the operands of an expression their types. Private to this module.
#pragma once

#include "sql/expression/node.h"
#include "sql/types/postgres_time.h"

namespace highwater::sql {

// A captured interval in milliseconds, like all others. Any other column stays as it is.
NodePtr in_one_interval_unit(const NodePtr& column);
// As a numeric. Null if it has too many digits for one.
NodePtr exponent_literal(std::string_view text);

// For a quoted array beside such values. Its numbers keep their own digits.
Type quoted_array_type(const Type& element);

// Gives quoted literals the type of the operands beside them, and converts the operands that must agree. Returns the
// database type that the result takes from them.
SqlResult<DatabaseType> adapt_postgres_operands(const Expr& expr, Nodes& operands, const TimeZone& zone);
// NULLIF has the type of its first operand, unless no comparison takes that.
NodePtr with_nullif_type(const NodePtr& result, const NodePtr& operand, const TimeZone& zone);

}  // namespace highwater::sql
