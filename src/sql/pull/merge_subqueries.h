// A pull query may have subqueries that only filter and project. They are merged into it, so keys are still looked up.
#pragma once

#include "sql/catalog/catalog.h"

namespace highwater::sql {

// The result reads a source. A query without subqueries is returned as it is.
SqlResult<Query> merge_subqueries(const Query& query, const Catalog& catalog);

}  // namespace highwater::sql
