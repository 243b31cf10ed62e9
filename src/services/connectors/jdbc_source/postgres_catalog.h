// What the JDBC source asks PostgreSQL's catalog. It needs no privilege beyond SELECT on what it reads.
#pragma once

#include <string>
#include <vector>

#include "services/connectors/jdbc_source/late_commits.h"
#include "services/connectors/jdbc_source/row_format.h"

namespace highwater::connect::jdbc_source {

// Those that the options admit, for all tasks.
TaskResult<std::vector<TableName>> list_tables(postgres::Connection& connection, const Options& options);

// Begins a transaction for the calls below, which the caller commits. `relation` is what follows FROM, and stays locked
// against changes of its columns.
TaskResult<std::vector<ResultColumn>> begin_reading(postgres::Connection& connection, const std::string& relation,
                                                    const Options& options);

// Those that can write to this database. With mode=incrementing, one that took a number which may be meant for the
// relation counts as its writer.
TaskResult<std::vector<OpenTransaction>> list_open_transactions(postgres::Connection& connection,
                                                                const Options& options);

}  // namespace highwater::connect::jdbc_source
