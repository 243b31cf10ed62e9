// A table that is created again starts empty, but its topic still has the rows of its earlier query. This deletes them,
// so that the topic's readers have the same rows as a pull query.
#pragma once

#include <cstddef>
#include <string>

#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"

namespace highwater::sql {

struct FormerRows {
  std::size_t deleted = 0;
  std::string warning;  // in ksqlDB's dialect: why the topic may keep rows that the new table or stream does not have
};

// Call it after a command, with the state before it. Notes where the results of the tables end whose queries it has
// ended. If that fails, or a query does not stop within seconds, its rows are never deleted.
void note_ended_tables(const LogState& before, CommandLog& commands, Clients& clients, const Logger& log);
// Call it before a user's rows are written to the topic, which then is never emptied.
SqlResult<void> note_inserted_rows(const std::string& topic, CommandLog& commands);

// Call it before the command that starts the query of `table` is submitted. It deletes all rows or none, and only if
// the topic has a TableWriter and no rows after its end. Blocks for up to minutes. After an error, a retry may help.
// A view is refused if rows stay, because the views over it would show them.
SqlResult<FormerRows> delete_former_rows(const Source& table, const ServerSettings& settings, CommandLog& commands,
                                         Clients& clients);

}  // namespace highwater::sql
