// While a table is rebuilt, the new query writes to a staging topic. After the switch, the difference between that and
// the table's topic is written in one transaction (docs/dev/decisions/0036-replacing-a-view.md). All calls block.
#pragma once

#include <stop_token>
#include <string>

#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"

namespace highwater::sql {

std::string staging_topic(const ServerSettings& settings, const PersistentQuery& query);
// Does nothing once the query has committed: a new topic would lack its earlier results.
kafka::Result<void> create_staging_topic(const ServerSettings& settings, const PersistentQuery& query);
kafka::Result<void> delete_staging_topic(const ServerSettings& settings, const PersistentQuery& query);

// No query may write either topic. Any server may repeat it, also late. Returns the number of changed rows.
SqlResult<std::size_t> publish_staged_rows(const PersistentQuery& query, const ServerSettings& settings,
                                           CommandLog& commands, Clients& clients, const std::stop_token& stop);

}  // namespace highwater::sql
