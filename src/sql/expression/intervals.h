// Binds the expressions on intervals that keep their months and days apart (sql/types/interval_value.h). Private to
// this module.
#pragma once

#include <string_view>

#include "sql/expression/expression_rules.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// A column of intervals, in the form that the rules compute with. Any other column stays as it is.
NodePtr read_interval_column(const NodePtr& column, const ExpressionRules& rules);
// A calendar interval as a duration of its length, for whatever takes milliseconds. Any other node stays as it is.
NodePtr without_calendar(const NodePtr& node);
// From a duration, a text or NULL.
NodePtr to_calendar_interval(const NodePtr& node);

// Reads quoted intervals, and gives each interval the form that the expression takes.
SqlResult<void> adapt_interval_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
void adapt_interval_arguments(std::string_view aggregate, Nodes& operands);

// These return null for an expression that needs no calendar interval.
SqlResult<NodePtr> bind_interval_operator(const Expr& expr, const Nodes& operands, const ExpressionRules& rules);
NodePtr bind_interval_cast(std::string_view type, const NodePtr& operand);

}  // namespace highwater::sql
