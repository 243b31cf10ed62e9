// PostgreSQL's rules for the operands of captured char(n) columns. Private to this module.
#pragma once

#include "sql/expression/expression_rules.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// For text or an array of it.
NodePtr without_padding(const NodePtr& node);
// Gives the literals that such a column is compared with its form, and restores the padding where PostgreSQL sees it.
void adapt_database_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
// Whether the expression chooses among values of one char(n), and so is one too.
bool keeps_padding(const Expr& expr, const Type& result, const ExpressionRules& rules);

// For a computed value, which is plain text whatever its operands were.
NodePtr without_database_type(const NodePtr& node);

}  // namespace highwater::sql
