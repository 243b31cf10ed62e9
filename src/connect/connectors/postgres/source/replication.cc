#include "connect/connectors/postgres/source/replication.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/remedies.h"
#include "connect/connectors/postgres/catalog/tables.h"

namespace highwater::connect::postgres_source {
namespace {

TaskResult<std::optional<Slot>> find_slot(postgres::Connection& connection, const std::string& name, bool is_standby) {
  HW_ASSIGN(const auto slot, postgres_catalog::find_slot(connection, name));
  if (!slot) return std::nullopt;
  if (!slot->is_in_database)
    return fatal(
        fmt::format("the replication slot {} belongs to another database; correct database.dbname, or give a "
                    "new connector its own slot.name",
                    name));
  if (slot->has_other_plugin() && !slot->is_lost) return fatal(describe_other_plugin(name, slot->plugin));
  if (slot->is_synced && is_standby)
    return retriable(fmt::format(
        "the server is a standby that copies the replication slot {}, which can be read once it is promoted", name));
  // Until its reader has gone, the slot may advance beyond the offset that this task has read.
  if (slot->is_active)
    return retriable(fmt::format(
        "the replication slot {} is active for another connection. If that is a different connector, give this one its "
        "own slot.name before the other stops, or the other will lose changes",
        name));
  if (slot->is_lost)
    return fatal(fmt::format("the replication slot {} was invalidated and changes are lost; drop it and {}", name,
                             capture::reset_remedy));
  return Slot{slot->confirmed, slot->restart};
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
  HW_ASSIGN(server.slot, find_slot(connection, options.slot, is_standby));
  return server;
}

bool has_failover_slots(const Replication& replication) {
  return PQserverVersion(replication.connection.native()) >= 17'00'00;
}

}  // namespace

std::string describe_other_plugin(std::string_view slot, std::string_view plugin) {
  return fmt::format(
      "the replication slot {} has the plugin {}, and only pgoutput can be read. Keep the slot, which holds the unsent "
      "changes: run the connector on Apache's worker, and move it with `highwater connector migrate`, which converts "
      "the slot. Only a new connector should take another slot.name",
      slot, plugin);
}

TaskResult<std::string> check_wal_level(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows level, connection.query("SHOW wal_level"));
  if (level.text(0, 0) == "logical") return "";
  return fmt::format(
      "PostgreSQL has wal_level={}, and change data capture cannot start without wal_level=logical; run "
      "`ALTER SYSTEM SET wal_level = logical`, then restart PostgreSQL",
      level.text(0, 0));
}

TaskResult<Replication> open_replication(const Options& options, const TaskContext& context) {
  postgres::Settings settings = options.connection;
  settings["replication"] = "database";
  if (!options.reader_name.empty()) settings["application_name"] = options.reader_name;
  HW_ASSIGN(auto connection, postgres::Connection::open(std::move(settings), context, options.connection_options));
  // Creating a slot and decoding take transactions.
  HW_TRY(connection.execute(postgres::no_timeouts(connection, postgres::Scope::session)));
  HW_ASSIGN(Server server, inspect_server(connection, options));
  return Replication{std::move(connection), std::move(server)};
}

TaskResult<std::string> create_slot(Replication& replication, const Options& options) {
  const bool has_failover = options.is_failover_slot && has_failover_slots(replication);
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

TaskResult<> enable_failover(Replication& replication, const Options& options, const Logger& log) {
  if (!options.is_failover_slot) return {};
  if (!has_failover_slots(replication) || replication.server.timeline.number == 0) {
    log.warn("slot.failover has no effect before PostgreSQL 17, or on a standby");
    return {};
  }
  HW_ASSIGN(const auto slot, postgres_catalog::find_slot(replication.connection, options.slot));
  if (!slot || slot->has_failover) return {};
  log.info("Letting standbys copy the replication slot {}", options.slot);
  return replication.connection.execute(
      fmt::format("ALTER_REPLICATION_SLOT {} (FAILOVER true)", postgres::quote_name(options.slot)));
}

TaskResult<> drop_slot(Replication& replication, const Options& options) {
  return replication.connection.execute("DROP_REPLICATION_SLOT " + postgres::quote_name(options.slot));
}

}  // namespace highwater::connect::postgres_source
