// Answers queries of PostgreSQL's catalog. They use operators, types and functions that the engine has no other use
// for, so a small interpreter runs them. It refuses whatever it does not know.
#pragma once

#include <cstddef>
#include <functional>
#include <span>

#include "sql/catalog/catalog.h"
#include "sql/pgwire/call.h"
#include "sql/pgwire/catalog/tables.h"

namespace highwater::sql::pg {

// Whether it reads a system table, or reads nothing and asks about the session.
bool is_catalog_query(const PgTokens& in, const Catalog& catalog);

struct CatalogRequest {
  const Snapshot& snapshot;
  std::span<Oid> parameter_types = {};  // the unspecified ones are set
  std::span<const Parameter> parameters = {};
  bool only_describes = false;
  // Called regularly with the memory in use. A failure ends the query.
  std::function<PgResult<void>(std::size_t bytes)> check = {};
};

PgResult<Table> run_catalog_query(PgTokens in, const CatalogRequest& request);

}  // namespace highwater::sql::pg
