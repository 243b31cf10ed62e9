// The columns of one SELECT: expands stars, resolves the expressions, and names those without an alias.
#pragma once

#include <vector>

#include "sql/plan/from_clause.h"

namespace highwater::sql {

// None for PARTITION BY NULL.
Exprs partition_key(const Query& query);

// `row` is that of the joined inputs. The last columns are those for Enclosing::correlated.
SqlResult<std::vector<ResultColumn>> resolve_select_list(const Query& query, const FromClause& from,
                                                         const NameScope& names, const Layout& row,
                                                         const RelationContext& context, const Enclosing* outer);

}  // namespace highwater::sql
