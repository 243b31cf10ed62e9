// Connections to the database, its settings, and the state of its binlog.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/capture/server_probe.h"
#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/source/options.h"
#include "connect/connectors/mysql/source/position.h"

namespace highwater::connect::mysql_source {

// With database.initial.statements and the settings that values are parsed in.
TaskResult<mysql::Connection> open_database(const Options& options, const TaskContext& context);
// For queries beside the stream, in REPEATABLE READ. They soon give up on a lock, since they delay those behind them.
TaskResult<mysql::Connection> open_beside_stream(const Options& options, const TaskContext& context);
// Whether such a query may succeed later.
bool waits_for_lock(unsigned error_code);
// For a question during which the stream rests, so it soon gives up.
TaskResult<mysql::Connection> open_for_probe(const Options& options, const TaskContext& context);

struct Server {
  static TaskResult<Server> read(mysql::Connection& connection);
  bool has_binlog() const { return variables.contains("log_bin") && variables.at("log_bin") == "ON"; }

  mysql_schema::Server dialect;
  std::string identity;  // MySQL's server_uuid, or MariaDB's server_id
  bool has_gtids = false;
  bool logs_cascades = false;                    // the changes that foreign keys make, since MySQL 9.6
  std::map<std::string, std::string> variables;  // the global ones that this module reads
};

// The settings with which no change can be captured, each as a sentence.
std::vector<std::string> find_binlog_problems(const Server& server, const Options& options);
// Those of the tables whose changes binlog-do-db or binlog-ignore-db leaves out, and all if a replica does not log
// them.
TaskResult<std::vector<TableGap>> find_unlogged_tables(mysql::Connection& connection, const Server& server,
                                                       std::span<const TableId> tables);

// Of the channel that is furthest behind. The server is no replica if the user may not ask.
TaskResult<capture::ReplicaStatus> read_replica_status(mysql::Connection& connection);

// Without server and fingerprint. While transactions commit, the GTIDs need not match the coordinates: MySQL's are
// those that are visible.
TaskResult<Position> read_log_end(mysql::Connection& connection);
// The end of each file, oldest first. There is at least one.
TaskResult<std::vector<Coordinates>> list_log_files(mysql::Connection& connection);

// For MySQL: at least the number of transactions that are in the binlog, but not yet visible to queries. A transaction
// owns its GTID, or counts as an anonymous one, from its write to the binlog until its commit has ended.
TaskResult<std::int64_t> count_unfinished_commits(mysql::Connection& connection);
// For MariaDB: where the view of the connection's transaction is.
TaskResult<Coordinates> read_view_position(mysql::Connection& connection);

// MariaDB's prepared XA transactions, with their XIDs as in the binlog. Its XA COMMIT advances the position of new
// views before they see the rows, and the transaction is listed until they do.
TaskResult<std::set<std::string>> list_prepared(mysql::Connection& connection);

// Puts `action` before the text of an error.
std::unexpected<TaskError> during(std::string_view action, TaskError error);

}  // namespace highwater::connect::mysql_source
