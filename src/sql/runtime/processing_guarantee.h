// The processing guarantee of a query. A new query is exactly-once unless someone has chosen otherwise. A stored query
// without the property is at_least_once.
#pragma once

#include "sql/engine/engine.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

// Stores the choice in the command, so that all servers agree. `engine` is the state before the command. May ask the
// cluster whether the server may use transactions.
SqlResult<void> choose_guarantee(Command& command, const Engine& engine, const ServerSettings& settings);

// Whether a replacement with these properties would end up with those of the query.
bool has_properties(const PersistentQuery& query, Properties properties);

// On this server: at_least_once or exactly_once_v2.
std::string guarantee_of(const PersistentQuery& query, const ServerSettings& settings);

}  // namespace highwater::sql
