// What would keep consumers from having a complete copy, as far as the server shows it beforehand.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "connect/connectors/mysql/source/server.h"

namespace highwater::connect::mysql_source {

// Sentences with their remedies. They leave out the tables in highwater.incomplete.tables.
struct Findings {
  std::vector<std::string> obstacles;
  std::vector<std::string> risks;  // these matter only with some rows or statements, and only for a declared copy
  std::string refusal;             // in any mode: a table cannot be captured with its hidden columns
};

// `listed` is table.include.list.
TaskResult<Findings> find_obstacles(mysql::Connection& connection, const Server& server,
                                    std::span<const std::string> listed, const Options& options,
                                    const TaskContext& context);

// For an item of table.include.list that is no pattern: whether the server hides that table from the user, so that a
// snapshot would leave it out without an error.
std::optional<TableGap> find_hidden_table(mysql::Connection& connection, const std::string& item,
                                          const Options& options);

// ConnectorClass::check_server.
TaskResult<> check_server(Config& config, TaskContext& context);

}  // namespace highwater::connect::mysql_source
