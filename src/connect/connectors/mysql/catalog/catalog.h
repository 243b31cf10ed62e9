// The queries of the catalog of MySQL and MariaDB, for all connectors and for verify. The results are the server's
// facts, without any conversion. After an error, Connection::last_error_code() is that of the failed query.
//
// The server hides what the user has no right on. `quoted_table` is as from quote_name().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/mysql/client/connection.h"

namespace highwater::connect::mysql_catalog {

// -- The server --

// A warning that names the settings with which a crash can undo commits that a client has read. Empty if there are
// none.
TaskResult<std::string> describe_unsynced_commits(mysql::Connection& connection);

// -- Databases and tables --

struct Database {
  std::string name;
  std::string charset;
  std::string collation;
};

TaskResult<std::vector<Database>> list_databases(mysql::Connection& connection);

struct Table {
  enum class Kind : std::uint8_t { table, view, sequence };

  std::string database;
  std::string name;
  Kind kind = Kind::table;
  bool has_transactions = false;
};

// In the order of their names, and without mysql, sys and the like, unless that is the connection's database.
// `condition` is SQL on table_schema and table_name.
TaskResult<std::vector<Table>> list_tables(mysql::Connection& connection, std::string_view condition = "TRUE");

struct Definition {
  std::string ddl;
  bool is_view = false;
};

TaskResult<Definition> show_table(mysql::Connection& connection, std::string_view quoted_table);
TaskResult<std::string> show_database(mysql::Connection& connection, std::string_view name);
// True unless its engine is known to have none. It needs only some right on the table.
TaskResult<bool> has_transactions(mysql::Connection& connection, std::string_view quoted_table);

// -- The parts of a table --

struct Column {
  std::string name;
  std::string type;       // as in "varchar(9)" or "int unsigned"
  std::string collation;  // empty unless it is text
  bool is_nullable = true;
  bool is_primary = false;   // also in a unique key that the server uses in place of a primary key
  bool has_default = false;  // other than null
  std::string extra;         // as in "auto_increment" or "STORED GENERATED"
  std::string comment;
};

TaskResult<std::vector<Column>> list_columns(mysql::Connection& connection, std::string_view quoted_table);

struct Index {
  struct Part {
    std::string column;       // empty for an expression
    std::int64_t prefix = 0;  // 0 for the whole column
  };

  std::string name;
  bool is_unique = false;
  std::vector<Part> parts;
};

// The primary key is first, and the other unique ones follow.
TaskResult<std::vector<Index>> list_indexes(mysql::Connection& connection, std::string_view quoted_table);

struct ForeignKey {
  struct End {
    std::string database;
    std::string table;
    std::vector<std::string> columns;
  };

  std::string name;
  End child;
  End parent;
};

// Those of the table, and those that reference it. An empty database is the connection's.
TaskResult<std::vector<ForeignKey>> list_foreign_keys(mysql::Connection& connection, std::string_view database,
                                                      std::string_view table);

// 0 if it is unknown, as without the right PROCESS. It changes when the table is truncated or rebuilt.
TaskResult<std::int64_t> innodb_table_id(mysql::Connection& connection, std::string_view database,
                                         std::string_view table);
// The next value of AUTO_INCREMENT; nothing if the table has none.
TaskResult<std::optional<std::int64_t>> next_id(mysql::Connection& connection, std::string_view database,
                                                std::string_view table);

// -- Programs --

TaskResult<bool> is_view(mysql::Connection& connection, std::string_view database, std::string_view table);
// False also if the user may not see them.
TaskResult<bool> has_triggers(mysql::Connection& connection, std::string_view database, std::string_view table);
// Without a database: of all tables.
TaskResult<bool> sees_triggers(mysql::Connection& connection, std::string_view database = {},
                               std::string_view table = {});
// The names of the stored functions outside the system's databases.
TaskResult<std::vector<std::string>> list_functions(mysql::Connection& connection);

}  // namespace highwater::connect::mysql_catalog
