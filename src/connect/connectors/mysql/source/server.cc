#include "connect/connectors/mysql/source/server.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/api/scanning.h"
#include "connect/connectors/capture/gaps.h"

namespace highwater::connect::mysql_source {
namespace {

// The server's defaults may limit the rows or the time of a query. It waits for an hour while Kafka takes no records,
// also if the rest of a result fits into the socket's buffers and the session looks idle.
constexpr std::string_view unlimited_session =
    "sql_select_limit = 18446744073709551615, sql_big_selects = 1, net_write_timeout = 3600, "
    "wait_timeout = CAST(GREATEST(@@wait_timeout, 3600) AS UNSIGNED), autocommit = 1";

TaskResult<mysql::Rows> log_status(mysql::Connection& connection) {
  auto status =
      connection.query(connection.server().is_mysql_since(80200) ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS");
  if (!status) return during("Reading the binlog's position", status.error());
  if (status->size() == 0) return fatal("The server has no binlog; start it with log_bin");
  return status;
}

}  // namespace

TaskResult<capture::ReplicaStatus> read_replica_status(mysql::Connection& connection) {
  const mysql::Server& server = connection.server();
  const bool has_new_names = server.is_mysql_since(80022);
  const auto rows = connection.query(server.is_mariadb() ? "SHOW ALL SLAVES STATUS"
                                     : has_new_names     ? "SHOW REPLICA STATUS"
                                                         : "SHOW SLAVE STATUS");
  if (!rows && rows.error().is_retriable()) return std::unexpected(rows.error());
  if (!rows || rows->size() == 0) return capture::ReplicaStatus();
  const int receiver = rows->column(has_new_names ? "Replica_IO_Running" : "Slave_IO_Running");
  const int lag = rows->column(has_new_names ? "Seconds_Behind_Source" : "Seconds_Behind_Master");
  std::int64_t seconds = 0;
  for (int row = 0; row < rows->size(); ++row) {
    if (rows->text(row, receiver) != "Yes" || rows->is_null(row, lag))
      return capture::ReplicaStatus{.is_replica = true};
    seconds = std::max(seconds, std::min<std::int64_t>(rows->integer(row, lag), INT32_MAX));
  }
  return capture::ReplicaStatus{.is_replica = true, .is_running = true, .lag_ms = seconds * 1000};
}

std::unexpected<TaskError> during(std::string_view action, TaskError error) {
  error.text = fmt::format("{} failed: {}", action, error.text);
  return std::unexpected(std::move(error));
}

TaskResult<mysql::Connection> open_database(const Options& options, const TaskContext& context) {
  HW_ASSIGN(auto connection, mysql::Connection::open(options.connection, context));
  for (const std::string& statement : options.initial_statements)
    if (const auto done = connection.execute(statement); !done)
      return during("database.initial.statements", done.error());
  HW_TRY(connection.execute(fmt::format("{}, {}, {} = 0, lock_wait_timeout = {}", mysql_types::session_settings,
                                        unlimited_session,
                                        connection.server().is_mariadb() ? "max_statement_time" : "max_execution_time",
                                        std::max<std::int64_t>(1, (options.lock_timeout.count() + 999) / 1000))));
  // Row events have the generated primary key.
  if (connection.server().is_mysql_since(80030))
    HW_TRY(connection.execute("SET SESSION show_gipk_in_create_table_and_information_schema = ON"));
  return connection;
}

TaskResult<mysql::Connection> open_beside_stream(const Options& options, const TaskContext& context) {
  HW_ASSIGN(mysql::Connection connection, open_database(options, context));
  HW_TRY(connection.execute("SET SESSION lock_wait_timeout = 1, innodb_lock_wait_timeout = 1"));
  HW_TRY(connection.execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
  return connection;
}

TaskResult<mysql::Connection> open_for_probe(const Options& options, const TaskContext& context) {
  constexpr Milliseconds timeout{2000};
  mysql::Settings settings = options.connection;
  settings.connect_timeout = settings.silence_limit = std::min(settings.connect_timeout, timeout);
  return mysql::Connection::open(std::move(settings), context);
}

bool waits_for_lock(unsigned error_code) {
  using namespace mysql::error_code;
  return error_code == lock_wait_timeout || error_code == deadlock || error_code == table_definition_changed;
}

TaskResult<Server> Server::read(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows rows,
            connection.query(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('log_bin', 'binlog_format', "
                "'binlog_row_image', 'binlog_order_commits', 'gtid_mode', 'server_id', 'server_uuid', "
                "'log_slave_updates', 'log_replica_updates', 'innodb_native_foreign_keys', 'lower_case_table_names', "
                "'character_set_server', 'collation_server', 'slave_parallel_workers', 'replica_parallel_workers')"));
  Server server;
  auto& variables = server.variables;
  for (int row = 0; row < rows.size(); ++row)
    variables[replace_all(rows.text(row, 0), "slave", "replica")] = rows.text(row, 1);
  const bool is_mariadb = connection.server().is_mariadb();
  server.dialect = {.mariadb = is_mariadb,
                    .version = connection.server().release,
                    .lower_case_table_names = whole_number<int>(variables["lower_case_table_names"]).value_or(0),
                    .charset = variables["character_set_server"]};
  server.identity = variables[is_mariadb ? "server_id" : "server_uuid"];
  server.has_gtids = is_mariadb || variables["gtid_mode"] == "ON";
  const auto native_keys = variables.find("innodb_native_foreign_keys");
  server.logs_cascades = native_keys != variables.end() && native_keys->second == "OFF";
  return server;
}

std::vector<std::string> find_binlog_problems(const Server& server, const Options& options) {
  auto variables = server.variables;
  std::vector<std::string> problems;
  if (!server.has_binlog()) problems.emplace_back("The server has no binlog; start it with log_bin");
  for (const auto& [name, wanted] : {std::pair("binlog_format", "ROW"), std::pair("binlog_row_image", "FULL")})
    if (options.streams() && !variables[name].starts_with(wanted))
      problems.push_back(
          fmt::format("The server has {0}={1}; change data capture needs {0}={2}", name, variables[name], wanted));
  return problems;
}

TaskResult<std::vector<TableGap>> find_unlogged_tables(mysql::Connection& connection, const Server& server,
                                                       std::span<const TableId> tables) {
  std::vector<TableGap> gaps;
  if (const auto updates = server.variables.find("log_replica_updates");
      updates != server.variables.end() && updates->second == "OFF") {
    HW_ASSIGN(const capture::ReplicaStatus replica, read_replica_status(connection));
    if (replica.is_replica)
      gaps.push_back({capture::Gaps::all_tables,
                      "The server is a replica that does not write replicated changes to its binlog; start it with "
                      "log_slave_updates (log_replica_updates), or connect to the primary"});
  }
  HW_ASSIGN(const mysql::Rows status, log_status(connection));
  const auto logged = http::split_list(status.cell(0, 2).value_or(""));
  const auto ignored = http::split_list(status.cell(0, 3).value_or(""));
  for (const TableId& table : tables)
    if (logged.empty() ? std::ranges::count(ignored, table.database) > 0
                       : std::ranges::count(logged, table.database) == 0)
      gaps.push_back({table.to_string(),
                      fmt::format("The server's {} keeps the changes of {} out of the binlog; change that option, or "
                                  "leave the database out with database.exclude.list",
                                  logged.empty() ? "binlog-ignore-db" : "binlog-do-db", table.to_string())});
  return gaps;
}

TaskResult<Position> read_log_end(mysql::Connection& connection) {
  const bool is_mariadb = connection.server().is_mariadb();
  // First, so that the GTIDs are never beyond the coordinates.
  HW_ASSIGN(const mysql::Rows gtids,
            connection.query(is_mariadb ? "SELECT @@GLOBAL.gtid_binlog_pos, 'ON'"
                                        : "SELECT @@GLOBAL.gtid_executed, @@GLOBAL.gtid_mode"));
  HW_ASSIGN(const mysql::Rows status, log_status(connection));
  Position end{.at = {status.text(0, 0), static_cast<std::uint64_t>(status.integer(0, 1))}};
  if (gtids.text(0, 1) != "ON") return end;
  HW_ASSIGN(end.gtids, or_fatal(mysql_binlog::GtidSet::parse(gtids.text(0, 0)), "The server's GTIDs cannot be read: "));
  return end;
}

TaskResult<std::vector<Coordinates>> list_log_files(mysql::Connection& connection) {
  const auto rows = connection.query("SHOW BINARY LOGS");
  if (!rows) return during("Listing the binlog's files", rows.error());
  if (rows->size() == 0) return fatal("The server has no binlog; start it with log_bin");
  return map_rows(*rows, [&](int row) {
    return Coordinates{rows->text(row, 0), static_cast<std::uint64_t>(rows->integer(row, 1))};
  });
}

TaskResult<std::int64_t> count_unfinished_commits(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows anonymous,
            connection.query("SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'"));
  if (anonymous.size() != 1)
    return fatal(
        "The server does not report which commits have completed (the status variable "
        "Ongoing_anonymous_transaction_count is missing)");
  // As in UUID:7#THREAD:8#THREAD.
  HW_ASSIGN(const mysql::Rows owned, connection.query("SELECT @@GLOBAL.gtid_owned"));
  return anonymous.integer(0, 1) + std::ranges::count(owned.text(0, 0), '#');
}

TaskResult<Coordinates> read_view_position(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows status, connection.query("SHOW SESSION STATUS LIKE 'Binlog_snapshot_%'"));
  Coordinates at;
  for (int row = 0; row < status.size(); ++row) {
    if (status.text(row, 0).ends_with("_file")) at.file = status.text(row, 1);
    if (status.text(row, 0).ends_with("_position")) at.position = static_cast<std::uint64_t>(status.integer(row, 1));
  }
  if (at.file.empty()) return fatal("The server does not report the binlog position of the snapshot");
  return at;
}

TaskResult<std::set<std::string>> list_prepared(mysql::Connection& connection) {
  const auto rows = connection.query("XA RECOVER");
  if (!rows) return during("Listing the prepared XA transactions", rows.error());
  std::set<std::string> xids;
  for (int row = 0; row < rows->size(); ++row) {
    std::string digits;
    append_hex(digits, rows->text(row, 3));
    const std::size_t split = std::min(digits.size(), 2 * static_cast<std::size_t>(rows->integer(row, 1)));
    xids.insert(fmt::format("X'{}',X'{}',{}", digits.substr(0, split), digits.substr(split), rows->text(row, 0)));
  }
  return xids;
}

}  // namespace highwater::connect::mysql_source
