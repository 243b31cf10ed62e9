// The engine's errors and columns, as a client of PostgreSQL sees them.
#pragma once

#include <string_view>
#include <vector>

#include "sql/catalog/catalog.h"
#include "sql/pgwire/values.h"
#include "sql/syntax/postgres_dialect.h"

namespace highwater::sql::pg {

// With its SQLSTATE, and its offset in the client's `statement`.
PgError error_in(std::string_view statement, const Error& error, const TokenPlaces& places = {});

// With PostgreSQL's names for the items that have no alias.
std::vector<PgColumn> result_columns(const Query& query, const Columns& columns);

}  // namespace highwater::sql::pg
