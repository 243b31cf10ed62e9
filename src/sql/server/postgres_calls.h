// Describes or runs one statement for a client of PostgreSQL. sql/pgwire/call.h defines the request and the response.
#pragma once

#include "sql/pgwire/call.h"
#include "sql/server/session.h"

namespace highwater::sql {

// What a connection lends to one of its calls.
struct CallLink {
  std::shared_ptr<ReadPoint> read_point;
  std::shared_ptr<OwnChanges> changes;
  OwnChanges::Epoch epoch = 0;
  pg::Call::Place place = pg::Call::Place::block;
};

// Finds it by the call's request, so no client of the HTTP server can name one. Thread-safe.
class CallLinks {
 public:
  void add(const http::Request& request, CallLink link);
  void remove(const http::Request& request);
  std::optional<CallLink> find(const http::Request& request) const;

 private:
  mutable Mutex mutex_;
  std::map<const http::RequestUsage*, CallLink> links_ HW_GUARDED_BY(mutex_);
};

// Blocks for as long as a pull query runs.
void run_postgres_call(Backend& backend, const CallLinks& links, const http::ExchangePtr& exchange);
pg::PgError postgres_error(const http::Rejection& rejection);

}  // namespace highwater::sql
