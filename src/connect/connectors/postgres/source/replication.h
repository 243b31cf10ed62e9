// A replication connection before it streams: the server's history, and the slot.
#pragma once

#include <string>

#include "connect/connectors/postgres/source/history.h"
#include "connect/connectors/postgres/source/options.h"

namespace highwater::connect::postgres_source {

struct Replication {
  postgres::Connection connection;
  Server server;  // as this connection saw it
};

// The problem; empty if there is none.
TaskResult<std::string> check_wal_level(postgres::Connection& connection);
// With the remedy.
std::string describe_other_plugin(std::string_view slot, std::string_view plugin);
// A slot in use is a retriable error.
TaskResult<Replication> open_replication(const Options& options, const TaskContext& context);
// Returns the name of the slot's snapshot, which lasts while the connection is idle.
TaskResult<std::string> create_slot(Replication& replication, const Options& options);
// Applies slot.failover to a slot that exists.
TaskResult<> enable_failover(Replication& replication, const Options& options, const Logger& log);
TaskResult<> drop_slot(Replication& replication, const Options& options);

}  // namespace highwater::connect::postgres_source
