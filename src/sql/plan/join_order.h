// The order of inner joins. Nothing tells the size of a table, so the written order changes only to avoid a join
// without an equality.
#pragma once

#include <string>
#include <vector>

#include "sql/plan/relation.h"

namespace highwater::sql {

// For each term that is an OR: the equalities that all of its branches require.
Exprs equalities_under_or(const Exprs& terms);

// Indexes into `aliases`, beginning with 0. The terms are resolved.
std::vector<std::size_t> join_order(const std::vector<std::string>& aliases, const Exprs& terms);

}  // namespace highwater::sql
