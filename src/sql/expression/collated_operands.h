// Replaces text, and BYTES under PostgreSQL's rules, by the keys of its collation wherever it is compared. Refuses to
// order the captured types whose order is unknown. Private to this module.
#pragma once

#include "sql/expression/expression_rules.h"
#include "sql/expression/node.h"

namespace highwater::sql {

NodePtr with_collation(const NodePtr& node, const Collation& collation);
// For a result whose operands have brought that collation.
NodePtr with_derived_collation(const NodePtr& node, const Collation& derived, const ExpressionRules& rules);
// That of a call of collate_function.
SqlResult<Collation> written_collation(const Expr& call, const Type& operand, const ExpressionRules& rules);

// Whether the values themselves would have the wrong order.
bool needs_collation_key(const Type& type, const ExpressionRules& rules);
// These return the node itself if it needs no key. The first also reads a STRUCT's fields.
SqlResult<NodePtr> collation_key_node(const NodePtr& node, const ExpressionRules& rules);
SqlResult<NodePtr> collation_keyed_node(const NodePtr& node, const ExpressionRules& rules);

// For an operator, after all other conversions of its operands.
SqlResult<void> adapt_collated_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
// UPPER, LOWER or INITCAP under a collation of ICU. Otherwise null.
NodePtr bind_case_mapping(const Expr& call, const Nodes& operands, const ExpressionRules& rules);
// GREATEST, LEAST or NULLIF. Null for other calls, and if no collation applies.
SqlResult<NodePtr> bind_collated_choice(const Expr& call, const Nodes& operands, const ExpressionRules& rules);

}  // namespace highwater::sql
