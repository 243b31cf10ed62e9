// What a database's migration means for a read (docs/sql/sql-capture.md).
#pragma once

#include <optional>
#include <set>
#include <string>

#include "sql/server/session.h"

namespace highwater::sql {

// A sentence that says why the query will not go on after a change of its captured tables. Empty if it will.
std::string migration_failure(const Session& session, const PersistentQuery& query);

// A column of the key, or one of `names`, that no longer has the type with which a push query reads the table. Empty if
// there is none. Without `names`, the query may use every column.
std::string find_changed_column(const Source& table, const std::optional<std::set<std::string>>& names,
                                const Engine& engine);

// If the query names a table that a source lacks, asks the source's database, and waits until the session's state has
// the tables that are new there. Planning reports a name that stays unknown.
void await_new_tables(Session& session, const Query& query);

// For real_time_recency, before a pull query is planned: waits until the captured tables that it names have their
// databases' present columns, and updates the session's state. A failure is left to the read, which reports it.
void await_present_columns(Session& session, const Query& query);

}  // namespace highwater::sql
