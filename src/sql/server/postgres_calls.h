// Describes or runs one statement for a client of PostgreSQL. sql/pgwire/call.h defines the request and the response.
#pragma once

#include "sql/pgwire/error.h"
#include "sql/server/session.h"

namespace highwater::sql {

// Blocks for as long as a pull query runs.
void run_postgres_call(Backend& backend, const http::ExchangePtr& exchange);
pg::PgError postgres_error(const http::Rejection& rejection);

}  // namespace highwater::sql
