// The current definitions of databases and tables, as the server prints them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/mysql/source/server.h"

namespace highwater::connect::mysql_source {

struct Definition {
  std::string ddl = {};
  bool is_transactional = true;
  bool is_sequence = false;
  std::string charset = {};  // of a database
  std::string collation = {};
};

// A database has an id without a table, so it precedes its tables.
using Definitions = std::map<TableId, Definition>;

enum class Scope : std::uint8_t { databases, databases_and_tables };

// Of what the schema history stores and the user may see.
TaskResult<Definitions> read_definitions(mysql::Connection& connection, Scope scope, const Options& options);
TaskResult<std::string> show_create(mysql::Connection& connection, const TableId& id);

// Whether the error code says that the user lacks a right on a table.
bool is_denied(unsigned code);
// Those that the user may see.
TaskResult<std::vector<TableId>> list_tables(mysql::Connection& connection);

struct PresentTable {
  std::string ddl;
  std::shared_ptr<const mysql_schema::Table> table;  // null if it does not exist
};
// Nothing if the user may not see the table, or if its definition cannot be read.
TaskResult<std::optional<PresentTable>> read_table(mysql::Connection& connection, const TableId& id,
                                                   const mysql_schema::Server& dialect);

// Whether two definitions differ at most in the next value of AUTO_INCREMENT.
bool is_same_definition(std::string_view left, std::string_view right);

// The tables that a statement creates, alters, renames or drops.
std::set<TableId> changed_tables(const mysql_schema::Effect& effect);
// Those of all statements from `from` to the binlog's present end, each with the coordinates of its first change.
TaskResult<std::map<TableId, Coordinates>> find_changed_tables(mysql::Connection& connection, const Position& from,
                                                               const Server& server, const Options& options,
                                                               const TaskContext& context);

}  // namespace highwater::connect::mysql_source
