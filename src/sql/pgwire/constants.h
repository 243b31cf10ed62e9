// The syntax trees of values in PostgreSQL's types.
#pragma once

#include "sql/pgwire/values.h"
#include "sql/syntax/expression.h"

namespace highwater::sql::pg {

// `value` is a result of decode_value(). The tree is never a bare number, which ORDER BY would take for a position.
ExprPtr make_constant(const Value& value, Oid type, Position at);
// The same in a condition, where an integer can be a literal, which is bound faster.
ExprPtr make_tested_constant(const Value& value, Oid type, Position at);
// A cast to PostgreSQL's name of the type.
ExprPtr with_own_type(const ExprPtr& constant, Oid type);

}  // namespace highwater::sql::pg
