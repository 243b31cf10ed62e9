// Connections to the database, its settings, and the state of its binlog.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/source/options.h"
#include "connect/connectors/mysql/source/position.h"

namespace highwater::connect::mysql_source {

// With database.initial.statements and the settings that values are parsed in.
TaskResult<mysql::Connection> open_database(const Options& options, const TaskContext& context);

struct Server {
  static TaskResult<Server> read(mysql::Connection& connection);

  mysql_schema::Server dialect;
  std::string identity;  // MySQL's server_uuid, or MariaDB's server_id
  bool has_gtids = false;
  bool logs_cascades = false;                    // the changes that foreign keys make, since MySQL 9.6
  std::map<std::string, std::string> variables;  // the global ones that this module reads
};

// Fails if the server's settings keep changes out of the binlog.
TaskResult<> check_binlog_settings(mysql::Connection& connection, const Server& server, const Options& options);
// Fails if binlog-do-db or binlog-ignore-db does so for one of these.
TaskResult<> check_binlog_filters(mysql::Connection& connection, std::span<const TableId> tables);

// Without server and fingerprint. While transactions commit, the GTIDs need not match the coordinates: MySQL's are
// those that are visible.
TaskResult<Position> read_log_end(mysql::Connection& connection);
// The end of each file, oldest first. There is at least one.
TaskResult<std::vector<Coordinates>> list_log_files(mysql::Connection& connection);

// MariaDB's prepared XA transactions, with their XIDs as in the binlog. Its XA COMMIT advances the position of new
// views before they see the rows, and the transaction is listed until they do.
TaskResult<std::set<std::string>> list_prepared(mysql::Connection& connection);

// Puts `action` before the text of an error.
std::unexpected<TaskError> during(std::string_view action, TaskError error);

}  // namespace highwater::connect::mysql_source
