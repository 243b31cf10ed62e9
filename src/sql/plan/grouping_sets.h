// ROLLUP, CUBE and GROUPING SETS. Each row is repeated for each set, with NULL for the keys that the set lacks.
#pragma once

#include <cstddef>
#include <vector>

#include "sql/plan/relation.h"

namespace highwater::sql {

// Each has positions in GROUP BY.
using GroupingSets = std::vector<std::vector<std::size_t>>;

bool has_grouping_sets(const Query& query, const Catalog& catalog);
// Leaves only the keys in `group_by`, which must then keep their positions.
SqlResult<GroupingSets> take_grouping_sets(Exprs& group_by, const Catalog& catalog);
// Its row has the keys, the calls, and the number of the set.
SqlResult<RelationPtr> grouping_sets_relation(const RelationPtr& input, const Exprs& keys, const GroupingSets& sets,
                                              const Exprs& calls, const RelationContext& context);
// Computes each call of GROUPING from that number.
SqlResult<ExprPtr> without_grouping_calls(const ExprPtr& expr, const Exprs& keys, const GroupingSets& sets,
                                          const Catalog& catalog);

}  // namespace highwater::sql
