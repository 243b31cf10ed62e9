// PostgreSQL's JSON aggregates, its JSON functions that return rows, and whole rows as their arguments, in terms of
// ARRAY_AGG, UNNEST and STRUCT.
#pragma once

#include <span>

#include "sql/plan/from_clause.h"

namespace highwater::sql {

// Whether it calls such an aggregate, or such a function with one column.
bool needs_json_spelling(const Expr& expr, const Catalog& catalog);
// Null for other expressions.
ExprPtr without_json_call(const ExprPtr& expr, const Catalog& catalog);
// Lets the alias of an input stand for its row where a JSON function takes it, or for its only column.
void add_row_names(Query& query, std::span<const FromClause::Input> inputs, NameScope& names);

}  // namespace highwater::sql
