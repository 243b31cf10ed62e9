// Binds the expressions on timestamps with microseconds (sql/types/precise_time.h). Such a time keeps them where it is
// passed on, written as text, or compared with its like or with a constant. Anything else takes it as a TIMESTAMP.
// Private to this module.
#pragma once

#include "sql/expression/expression_rules.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// A precise time as a TIMESTAMP. Any other node stays as it is.
NodePtr without_microseconds(const NodePtr& node);
// From the text of a time.
NodePtr text_to_precise_time(const NodePtr& text, const Type& precise, const TimeZone& zone);

void adapt_precise_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
// Null unless the expression is a planner's cast to a precise time.
SqlResult<NodePtr> bind_precise_cast(const Expr& expr, const Nodes& operands, const ExpressionRules& rules);

}  // namespace highwater::sql
