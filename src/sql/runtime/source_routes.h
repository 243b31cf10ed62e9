// Lets a query keep its state after a source has got more partitions (docs/dev/decisions/0036-replacing-a-view.md).
#pragma once

#include "sql/engine/engine.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

// Unavailable while a broker does not know all partitions of the query's sources. Blocks.
SqlResult<void> check_brokers_agree(const PersistentQuery& query, Clients& clients);

// The Plan::routes that the query lacks. Fails if it is unknown which task has the state of a key. Blocks.
SqlResult<Properties> choose_routes(const PersistentQuery& query, const ServerSettings& settings, Clients& clients);

}  // namespace highwater::sql
