// The ORDER BY of a pull query on one source. Sort expressions that are not selected become further columns of the
// query, so a server that has a part of the table can send them too.
#pragma once

#include <cstddef>
#include <vector>

#include "sql/catalog/catalog.h"
#include "sql/pull/key_ranges.h"
#include "sql/pull/sorted_rows.h"

namespace highwater::sql {

struct SortPlan {
  Query query;            // with the further columns, and without ORDER BY
  std::size_t width = 0;  // of the result, whose columns come first
  std::vector<SortKey> keys;
  std::optional<ScanPage> page = {};
};

// As in standard SQL, a number is the position of a result column, and a name alone is first looked for among them.
SqlResult<SortPlan> plan_sort(const Query& query, const Catalog& catalog);

}  // namespace highwater::sql
