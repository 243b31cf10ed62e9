#include "connect/connectors/mysql/source/setup.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/client/tls_files.h"
#include "connect/connectors/mysql/source/definitions.h"
#include "connect/connectors/mysql/source/log_reader.h"
#include "connect/connectors/mysql/source/obstacles.h"

namespace highwater::connect::mysql_source {
namespace {

// A user may have its rights through roles, so only an attempt tells.
TaskResult<bool> may_read_binlog(mysql::Connection& connection, const Server& server, const Options& options,
                                 const TaskContext& context) {
  const TaskResult<> read = [&] -> TaskResult<> {
    HW_ASSIGN(Position end, read_log_end(connection));
    end.server = server.identity;
    end.gtids.reset();
    return LogReader(options, context).start(end, LogReader::Role::lookup);
  }();
  if (!read && read.error().is_retriable()) return std::unexpected(read.error());
  return read.has_value();
}

TaskResult<std::string> grant_statement(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows rows, connection.query("SELECT CURRENT_USER()"));
  const std::string account = rows.text(0, 0);
  const std::size_t at = account.rfind('@');
  return fmt::format("GRANT SELECT, RELOAD, TRIGGER, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {}@{};",
                     mysql::quote_name(account.substr(0, at)), mysql::quote_name(account.substr(at + 1)));
}

}  // namespace

TaskResult<capture::Setup> check_setup(Config config, TaskContext& context) {
  Options options(config, "");
  mysql::TlsFiles tls_files;
  HW_TRY(tls_files.load(config.values(), context, options.connection));
  HW_ASSIGN(mysql::Connection connection, open_database(options, context));
  HW_ASSIGN(Server server, Server::read(connection));
  capture::Setup setup;
  HW_ASSIGN(const auto databases, mysql_catalog::list_databases(connection));
  for (const mysql_catalog::Database& database : databases) setup.schemas.push_back(database.name);
  HW_ASSIGN(const std::vector<TableId> tables, list_tables(connection));
  for (const TableId& id : tables)
    if (options.captures(id)) setup.tables.push_back({id.database, id.table, options.topic_of(id.to_string())});
  for (const auto& [name, wanted] : {std::pair("binlog_format", "ROW"), std::pair("binlog_row_image", "FULL")})
    if (!server.variables[name].starts_with(wanted))
      setup.statements.push_back(fmt::format(
          "SET GLOBAL {} = '{}'; -- also in the server's option file. Open sessions keep their value", name, wanted));
  if (!server.has_binlog()) {
    setup.obstacles.emplace_back("The server has no binlog; add log_bin to its option file, and restart it");
    return setup;
  }
  HW_ASSIGN(const bool may_read, may_read_binlog(connection, server, options, context));
  if (!may_read) {
    HW_ASSIGN(setup.statements.emplace_back(), grant_statement(connection));
  }
  if (!setup.statements.empty()) return setup;
  HW_ASSIGN(Findings findings, find_obstacles(connection, server, config.list("table.include.list"), options, context));
  setup.obstacles = std::move(findings.obstacles);
  setup.risks = std::move(findings.risks);
  return setup;
}

}  // namespace highwater::connect::mysql_source
