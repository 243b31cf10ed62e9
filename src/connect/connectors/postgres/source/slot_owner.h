// A replication slot has one reader: whoever confirms a position discards the changes before it for all others.
#pragma once

#include <optional>
#include <string>

#include "connect/connectors/postgres/source/replication.h"

namespace highwater::connect::postgres_source {

// For the replication connections of a task that starts without an offset. If its host dies before it has stored one,
// only this tells the next task that the slot's reader is no other connector. It is the same on every worker.
TaskResult<std::string> reader_name_of(const Options& options, SourceContext& context);

// As open_replication(), for the start of a task. Fails if the slot exists, the connector's position does not continue
// in it, and it is another connector's. A connector of another Connect cluster is noticed only while it streams.
TaskResult<Replication> open_own_slot(postgres::Connection& connection, const std::optional<Position>& position,
                                      const Options& options, SourceContext& context);

}  // namespace highwater::connect::postgres_source
