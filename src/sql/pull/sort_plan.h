// The ORDER BY of a pull query. Sort expressions that are not selected become further columns of the query, so a
// server that has a part of the table can send them too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "sql/plan/plan.h"

namespace highwater::sql {

struct SortKey {
  std::size_t column = 0;
  bool descends = false;
  bool nulls_first = false;
  Position position;
};

struct SortPlan {
  Query query;            // with the further columns, and without ORDER BY
  std::size_t width = 0;  // of the result, whose columns come first
  std::vector<SortKey> keys;

  // Takes the columns of the planned query.
  SqlResult<void> check_types(const Columns& columns) const;
  bool precedes(std::span<const Value> first, std::span<const Value> second) const;
};

// As in standard SQL, a number is the position of a result column, and a name alone is first looked for among them.
SqlResult<SortPlan> plan_sort(const Query& query, const Catalog& catalog);

}  // namespace highwater::sql
