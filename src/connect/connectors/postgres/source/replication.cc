#include "connect/connectors/postgres/source/replication.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

TaskResult<std::optional<Slot>> find_slot(postgres::Connection& connection, const std::string& name) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query("SELECT confirmed_flush_lsn - '0/0', restart_lsn - '0/0', plugin = 'pgoutput' AND "
                             "database = current_database(), "
                             "active, wal_status = 'lost' FROM pg_replication_slots WHERE slot_name = " +
                             postgres::quote_text(name)));
  if (rows.size() == 0) return std::nullopt;
  if (!rows.flag(0, 2))
    return fatal(
        fmt::format("the replication slot {} belongs to another database or plugin; choose another slot.name", name));
  // Until its reader has gone, the slot may advance beyond the offset that this task has read.
  if (rows.flag(0, 3)) return retriable(fmt::format("the replication slot {} is active for another connection", name));
  if (rows.flag(0, 4))
    return fatal(fmt::format(
        "the replication slot {} was invalidated and changes are lost; drop it and reset the connector's offsets",
        name));
  return Slot{rows.integer(0, 0), rows.integer(0, 1)};
}

TaskResult<Server> inspect_server(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows role, connection.query("SELECT pg_is_in_recovery()"));
  const bool is_standby = role.flag(0, 0);
  if (is_standby && PQserverVersion(connection.native()) < 16'00'00)
    return retriable("the server is a standby, which cannot send changes before PostgreSQL 16");
  HW_ASSIGN(const postgres::Rows system, connection.query("IDENTIFY_SYSTEM"));
  // A standby may change its timeline while it streams.
  Server server{.timeline = {system.text(0, 0), is_standby ? 0 : system.integer(0, 1)},
                .log_end = parse_lsn(system.text(0, 2)).value_or(0)};
  if (server.timeline.number > 1) {
    HW_ASSIGN(const postgres::Rows history,
              connection.query(fmt::format("TIMELINE_HISTORY {}", server.timeline.number)));
    server.timeline_ends = parse_timeline_history(history.text(0, 1));
    if (!server.timeline_ends.empty()) server.timeline.start = server.timeline_ends.rbegin()->second;
  }
  HW_ASSIGN(server.slot, find_slot(connection, options.slot));
  return server;
}

}  // namespace

TaskResult<Replication> open_replication(const Options& options, const TaskContext& context) {
  postgres::Settings settings = options.connection;
  settings["replication"] = "database";
  HW_ASSIGN(auto connection, postgres::Connection::open(std::move(settings), context, options.connection_options));
  HW_ASSIGN(Server server, inspect_server(connection, options));
  return Replication{std::move(connection), std::move(server)};
}

TaskResult<std::string> create_slot(Replication& replication, const Options& options, const Logger& log) {
  const bool has_failover = options.is_failover_slot && PQserverVersion(replication.connection.native()) >= 17'00'00;
  if (options.is_failover_slot && !has_failover) log.warn("slot.failover has no effect before PostgreSQL 17");
  const auto created = replication.connection.query(
      fmt::format("CREATE_REPLICATION_SLOT {} LOGICAL pgoutput {}", postgres::quote_name(options.slot),
                  has_failover ? "(SNAPSHOT 'export', FAILOVER)" : "EXPORT_SNAPSHOT"));
  if (!created)
    return created.error().sql_state == postgres::sql_states::duplicate_object ? retriable(created.error().text)
                                                                               : std::unexpected(created.error());
  const auto start = parse_lsn(created->text(0, 1));
  if (!start) return fatal("PostgreSQL did not say where the new slot starts");
  replication.server.slot = Slot{*start, *start};
  return created->text(0, 2);
}

TaskResult<> drop_slot(Replication& replication, const Options& options) {
  return replication.connection.execute("DROP_REPLICATION_SLOT " + postgres::quote_name(options.slot));
}

}  // namespace highwater::connect::postgres_source
