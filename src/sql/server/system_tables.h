// Gives a query of a client of PostgreSQL that system's catalog, with what its user may describe.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// Sets Session::system, unless it is set or the statement does not need it. `settings` are PostgreSQL's.
SqlResult<void> open_system_catalog(Session& session, const Statement& statement, const Properties& settings);
// Updates the session if it does not know a source yet. Fails unless the user may see those that the statement names.
SqlResult<void> check_named_sources(Session& session, const Statement& statement);

}  // namespace highwater::sql
