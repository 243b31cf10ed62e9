// In PostgreSQL, `SELECT json_agg(x) FROM (SELECT ... ORDER BY k) x` collects the rows in the subquery's order. Here
// the rows of a view have no order, and STRING_AGG sorts by value, so such an aggregate gets the ORDER BY itself.
#pragma once

#include "sql/catalog/catalog.h"
#include "sql/syntax/statement.h"

namespace highwater::sql {

// Whether the query aggregates the rows of one subquery, which selects all that it is ordered by.
bool aggregates_ordered_subquery(const Query& query);
// Changes only such a query, whose subquery must have an alias.
void order_aggregates_as_subquery(Query& query, const Catalog& catalog);

}  // namespace highwater::sql
