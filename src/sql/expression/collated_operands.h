// Derives the collation of text, and applies it to LIKE and to cases. Private to this module.
#pragma once

#include "sql/expression/comparison_keys.h"
#include "sql/types/collation.h"

namespace highwater::sql {

NodePtr with_collation(const NodePtr& node, const Collation& collation);
// For a result whose operands have brought that collation.
NodePtr with_derived_collation(const NodePtr& node, const Collation& derived, const ExpressionRules& rules);
// That of a call of collate_function.
SqlResult<Collation> written_collation(const Expr& call, const Type& operand, const ExpressionRules& rules);

// For text, and for BYTES under PostgreSQL's rules. Nothing if values of these types can be compared as they are.
SqlResult<std::optional<Collator>> find_collator(std::span<const Type> types, Compared purpose,
                                                 const ExpressionRules& rules);

// That of the results of a CASE, without its tests.
Collation chosen_collation(const Expr& expr, const Nodes& operands);
// BETWEEN, IN and CASE x use one key for all their operands, whereas PostgreSQL compares each pair by its own rules.
SqlResult<void> check_one_collation(const Expr& expr, const Nodes& operands, const ExpressionRules& rules);

// For the operands of LIKE, if their collation ignores differences.
SqlResult<void> fold_like_operands(Nodes& operands, const ExpressionRules& rules);
// UPPER, LOWER or INITCAP under a collation of ICU. Otherwise null.
NodePtr bind_case_mapping(const Expr& call, const Nodes& operands, const ExpressionRules& rules);

}  // namespace highwater::sql
