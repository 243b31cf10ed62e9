// A pull query that groups, joins or otherwise combines rows of tables. The owners of the partitions filter the rows
// and drop the unused columns; the server that was asked does the rest. Planning is pure, so all servers number the
// scans alike.
#pragma once

#include <vector>

#include "sql/pull/pull_operators.h"
#include "sql/pull/pull_plan.h"

namespace highwater::sql {

struct PullTree {
  Columns columns;  // of the result
  std::vector<PullPlan> scans;
  RowSource rows;  // after OFFSET and LIMIT
};

SqlResult<PullTree> plan_pull_tree(const Query& query, const Catalog& catalog, const Properties& properties,
                                   const ScanPolicy& policy = {});

}  // namespace highwater::sql
