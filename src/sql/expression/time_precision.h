// Converts times between their precisions (sql/types/microseconds.h). Private to this module.
#pragma once

#include "sql/expression/expression_rules.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// Each returns the node itself where it has nothing to convert.
// A precise time as a TIMESTAMP(6).
NodePtr read_time_column(const NodePtr& column);
NodePtr whole_milliseconds(const NodePtr& node);
// A constant gets the least precision that holds it, so that it does not widen the times beside it.
NodePtr with_result_precision(const Expr& expr, const NodePtr& node, const ExpressionRules& rules);
// A TIMESTAMP(6), or an array of them.
NodePtr as_precise_time(const NodePtr& node);

// Rounds the operands that these rules take in milliseconds.
void adapt_time_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
// Null unless the expression is a planner's cast to a precise time or to milliseconds.
SqlResult<NodePtr> bind_precision_cast(const Expr& expr, const Nodes& operands, const ExpressionRules& rules);

}  // namespace highwater::sql
