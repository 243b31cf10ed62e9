// The routes that return rows. Each runs on a thread of its own for as long as the query is open.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// /query, /query-stream and pull queries that another server forwards.
void run_query(Backend& backend, const http::ExchangePtr& exchange);
// Responds on the session's exchange, unless it returns an error.
SqlResult<void> run_select(Session& session, const Statement& statement, const ResultFormat& format);
http::Response close_query(Backend& backend, const http::Request& request);
// Gives a SELECT, also after EXPLAIN, the rules of a client of PostgreSQL.
void set_session_zone(Statement& statement, const std::string& zone);

}  // namespace highwater::sql
