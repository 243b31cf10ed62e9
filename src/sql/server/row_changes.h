// INSERT ... VALUES and DELETE, and the commit of those that a transaction has held back.
#pragma once

#include "sql/server/session.h"

namespace highwater::sql {

// These return null, unless the request has asked for the written offsets.
SqlResult<Json> insert_values(Session& session, const Statement& statement);
SqlResult<Json> delete_rows(Session& session, const Statement& statement);
// Writes all pending changes or none. Either way, they are no longer pending.
SqlResult<void> commit_changes(Session& session);

}  // namespace highwater::sql
