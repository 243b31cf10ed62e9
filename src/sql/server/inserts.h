// POST /inserts-stream: {"target": NAME}, then one object per row. Each row is acknowledged when the brokers have it.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// Of the first object.
std::string insert_stream_members();
void run_inserts(Backend& backend, const http::ExchangePtr& exchange);
// The source that the statement names, if the user may insert and delete. Encoding a row may already register a schema.
SqlResult<SourcePtr> insert_target(const Session& session, const Statement& statement);

}  // namespace highwater::sql
