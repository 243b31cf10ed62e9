// Decides which captured tables publish their rows, and which views read those instead of the events
// (docs/dev/decisions/0048-captured-tables-once.md).
#pragma once

#include "sql/engine/engine.h"

namespace highwater::sql {

// For Command::shares_rows.
bool may_share_rows(const Statement& statement, const Engine& engine, const Environment& environment);
// Whether the statement changes the columns of a table whose query publishes its rows. That takes a rebuild.
bool redefines_shared_table(const Statement& statement, const Engine& engine);

// Changes the plan of a query that `command` starts or replaces. `running` is null unless the query keeps its state.
SqlResult<void> share_rows(PersistentQuery& query, const PersistentQuery* running, const Command& command,
                           const Engine& engine);

// The first column that the plan takes from published rows, and that `current` publishes in another form. Or nothing.
std::string find_other_form(const Plan& plan, const Source& current);

// The query from which the plan takes the rows of one of its sources. Null if it reads the source's topic.
const PersistentQuery* publisher_of(const Plan& plan, const Source& source, const Engine& engine);

}  // namespace highwater::sql
