// Describes or runs one statement for a client of PostgreSQL. sql/pgwire/call.h defines the call and the reply.
#pragma once

#include <memory>

#include "sql/pgwire/call.h"
#include "sql/server/prepared_queries.h"
#include "sql/server/session.h"

namespace highwater::sql {

// A call, and what its connection lends to it.
struct LinkedCall {
  pg::Call call;
  std::shared_ptr<ReadPoint> read_point;
  std::shared_ptr<OwnChanges> changes;
  OwnChanges::Epoch epoch = 0;
  std::shared_ptr<PreparedQueries> prepared;  // null in a login
};
using LinkedCallPtr = std::shared_ptr<const LinkedCall>;

// For the event loop: responds only if that is possible without waiting and with little work, and else has no effect.
void try_postgres_call(Backend& backend, const LinkedCallPtr& linked, const http::ExchangePtr& exchange);
// Blocks for as long as a pull query runs.
void run_postgres_call(Backend& backend, const LinkedCallPtr& linked, const http::ExchangePtr& exchange);
pg::PgError postgres_error(const http::Rejection& rejection);

}  // namespace highwater::sql
