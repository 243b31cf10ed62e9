// CREATE SOURCE, DROP SOURCE and SHOW SOURCES (docs/sql/sql.md).
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

SqlResult<Json> create_database_source(Session& session, const Statement& statement);
SqlResult<Json> drop_database_source(Session& session, const Statement& statement);
SqlResult<Json> show_database_sources(Session& session, const Statement& statement);

// For every command of a user: only a source changes its own schemas, and only its owner or an operator drops it.
SqlResult<void> check_respects_sources(const Session& session, const Statement& statement, const Engine& engine);

}  // namespace highwater::sql
