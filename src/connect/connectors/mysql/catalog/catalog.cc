#include "connect/connectors/mysql/catalog/catalog.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_catalog {
namespace {

using mysql::quote_name;
using mysql::quote_text;

// Without the cast, MariaDB would also leave out a database `Sys`.
constexpr char tables_query[] = R"(
SELECT table_schema, table_name, table_type, e.transactions FROM information_schema.tables t
LEFT JOIN information_schema.engines e ON e.engine = t.engine
WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE', 'VIEW') AND ({}) AND (table_schema = DATABASE() OR
  CAST(table_schema AS BINARY) NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema'))
ORDER BY 1, 2)";

constexpr char foreign_keys_query[] = R"(
SELECT constraint_name, ordinal_position, table_schema, table_name, column_name, referenced_table_schema,
  referenced_table_name, referenced_column_name FROM information_schema.key_column_usage
WHERE referenced_table_name IS NOT NULL AND
  (table_schema = {0} AND table_name = {1} OR referenced_table_schema = {0} AND referenced_table_name = {1})
ORDER BY CAST(table_schema AS BINARY), CAST(table_name AS BINARY), constraint_name, ordinal_position)";

}  // namespace

TaskResult<std::string> describe_unsynced_commits(mysql::Connection& connection) {
  // Recovery rolls back the transactions that the binlog has lost.
  const auto shown = connection.query(
      "SHOW GLOBAL VARIABLES WHERE Variable_name = 'innodb_flush_log_at_trx_commit' OR "
      "(Variable_name = 'sync_binlog' AND @@log_bin)");
  if (!shown && shown.error().is_retriable()) return std::unexpected(shown.error());
  if (!shown) {
    return "The server does not show whether it syncs commits. If not, a crash can undo commits that this source has "
           "already sent. " +
           shown.error().text;
  }
  const mysql::Rows& rows = *shown;
  std::string settings;
  for (int row = 0; row < rows.size(); ++row) {
    const std::string setting = rows.text(row, 0) + "=" + rows.text(row, 1);
    // MariaDB's 3 syncs more often than 1.
    if (!setting.ends_with("=1") && setting != "innodb_flush_log_at_trx_commit=3")
      settings += (settings.empty() ? "" : " and ") + setting;
  }
  if (settings.empty()) return "";
  return fmt::format(
      "The server has {}, so a crash can undo commits that this source has already sent. Set the value to 1 to sync "
      "each commit to disk",
      settings);
}

TaskResult<std::vector<Database>> list_databases(mysql::Connection& connection) {
  HW_ASSIGN(
      const mysql::Rows rows,
      connection.query(
          "SELECT schema_name, default_character_set_name, default_collation_name FROM information_schema.schemata"));
  return map_rows(rows, [&](int row) { return Database{rows.text(row, 0), rows.text(row, 1), rows.text(row, 2)}; });
}

TaskResult<std::vector<Table>> list_tables(mysql::Connection& connection, std::string_view condition) {
  HW_ASSIGN(const mysql::Rows rows, connection.query(fmt::format(tables_query, condition)));
  return map_rows(rows, [&](int row) {
    using enum Table::Kind;
    const std::string type = rows.text(row, 2);
    return Table{rows.text(row, 0), rows.text(row, 1),
                 type == "VIEW"       ? view
                 : type == "SEQUENCE" ? sequence
                                      : table,
                 rows.text(row, 3) == "YES"};
  });
}

TaskResult<Definition> show_table(mysql::Connection& connection, std::string_view quoted_table) {
  HW_ASSIGN(const mysql::Rows rows, connection.query(fmt::format("SHOW CREATE TABLE {}", quoted_table)));
  return Definition{rows.text(0, 1), rows.column("View") == 0};
}

TaskResult<std::string> show_database(mysql::Connection& connection, std::string_view name) {
  HW_ASSIGN(const mysql::Rows rows, connection.query("SHOW CREATE DATABASE " + quote_name(name)));
  return rows.text(0, 1);
}

TaskResult<bool> has_transactions(mysql::Connection& connection, std::string_view quoted_table) {
  // A view needs a right of its own for this.
  const auto created = show_table(connection, quoted_table);
  if (!created && created.error().is_retriable()) return std::unexpected(created.error());
  constexpr std::string_view mark = "\n) ENGINE=";
  const std::size_t at = created ? created->ddl.rfind(mark) : std::string::npos;
  if (at == std::string::npos) return true;
  const std::string rest = created->ddl.substr(at + mark.size());
  HW_ASSIGN(const mysql::Rows engine,
            connection.query("SELECT transactions FROM information_schema.engines WHERE engine = " +
                             quote_text(rest.substr(0, rest.find_first_of(" \n")))));
  return engine.text(0, 0) != "NO";
}

TaskResult<std::vector<Column>> list_columns(mysql::Connection& connection, std::string_view quoted_table) {
  HW_ASSIGN(const mysql::Rows rows, connection.query(fmt::format("SHOW FULL COLUMNS FROM {}", quoted_table)));
  return map_rows(rows, [&](int row) {
    return Column{.name = rows.text(row, 0),
                  .type = rows.text(row, 1),
                  .collation = rows.text(row, 2),
                  .is_nullable = rows.text(row, 3) == "YES",
                  .is_primary = rows.text(row, 4) == "PRI",
                  .has_default = !rows.is_null(row, 5),
                  .extra = rows.text(row, 6),
                  .comment = rows.text(row, 8)};
  });
}

TaskResult<std::vector<Index>> list_indexes(mysql::Connection& connection, std::string_view quoted_table) {
  HW_ASSIGN(const mysql::Rows rows, connection.query(fmt::format("SHOW INDEX FROM {}", quoted_table)));
  std::vector<Index> indexes;
  for (int row = 0; row < rows.size(); ++row) {
    if (rows.integer(row, 3) == 1 || indexes.empty())
      indexes.push_back({.name = rows.text(row, 2), .is_unique = rows.text(row, 1) == "0"});
    indexes.back().parts.push_back({rows.text(row, 4), rows.integer(row, 7)});
  }
  return indexes;
}

TaskResult<std::vector<ForeignKey>> list_foreign_keys(mysql::Connection& connection, std::string_view database,
                                                      std::string_view table) {
  HW_ASSIGN(const mysql::Rows rows,
            connection.query(fmt::format(foreign_keys_query, database.empty() ? "DATABASE()" : quote_text(database),
                                         quote_text(table))));
  std::vector<ForeignKey> keys;
  for (int row = 0; row < rows.size(); ++row) {
    if (rows.integer(row, 1) == 1 || keys.empty())
      keys.push_back(
          {rows.text(row, 0), {rows.text(row, 2), rows.text(row, 3)}, {rows.text(row, 5), rows.text(row, 6)}});
    keys.back().child.columns.push_back(rows.text(row, 4));
    keys.back().parent.columns.push_back(rows.text(row, 7));
  }
  return keys;
}

TaskResult<std::int64_t> innodb_table_id(mysql::Connection& connection, std::string_view database,
                                         std::string_view table) {
  const std::string name = fmt::format("{}/{}", database, table);
  const auto rows = connection.query(fmt::format(
      "SELECT MIN(table_id) FROM information_schema.innodb_{}tables WHERE name = {} OR LOCATE({}, name) = 1",
      connection.server().is_mysql_since(80000) ? "" : "sys_", quote_text(name), quote_text(name + "#p#")));
  if (!rows && rows.error().is_retriable()) return std::unexpected(rows.error());
  return rows ? rows->integer(0, 0) : 0;
}

TaskResult<std::optional<std::int64_t>> next_id(mysql::Connection& connection, std::string_view database,
                                                std::string_view table) {
  // Otherwise the answer may be a day old.
  if (connection.server().is_mysql_since(80003)) {
    const auto uncached = connection.execute("SET information_schema_stats_expiry = 0");
    if (!uncached && uncached.error().is_retriable()) return std::unexpected(uncached.error());
  }
  HW_ASSIGN(const mysql::Rows rows,
            connection.query(fmt::format(
                "SELECT auto_increment FROM information_schema.tables WHERE table_schema = {} AND table_name = {}",
                quote_text(database), quote_text(table))));
  return whole_number<std::int64_t>(rows.text(0, 0));
}

TaskResult<bool> is_view(mysql::Connection& connection, std::string_view database, std::string_view table) {
  HW_ASSIGN(
      const mysql::Rows rows,
      connection.query(fmt::format("SELECT 1 FROM information_schema.views WHERE table_schema = {} AND table_name = {}",
                                   quote_text(database), quote_text(table))));
  return rows.size() > 0;
}

TaskResult<bool> has_triggers(mysql::Connection& connection, std::string_view database, std::string_view table) {
  HW_ASSIGN(const mysql::Rows rows,
            connection.query(fmt::format(
                "SELECT 1 FROM information_schema.triggers WHERE event_object_schema = {} AND event_object_table = {}",
                quote_text(database), quote_text(table))));
  return rows.size() > 0;
}

// SHOW GRANTS includes the active roles.
TaskResult<bool> sees_triggers(mysql::Connection& connection, std::string_view database, std::string_view table) {
  HW_ASSIGN(const mysql::Rows grants, connection.query("SHOW GRANTS"));
  for (int row = 0; row < grants.size(); ++row) {
    const std::string grant = replace_all(grants.text(row, 0), "\\_", "_");
    for (const std::string& scope : {std::string("*.*"), quote_name(database) + ".*", quote_name(database, table)}) {
      const std::size_t end = grant.find(" ON " + scope + " TO ");
      const std::string rights = grant.substr(0, end);
      if (end != std::string::npos && (rights.contains("TRIGGER") || rights.contains("ALL PRIVILEGES"))) return true;
    }
  }
  return false;
}

TaskResult<std::vector<std::string>> list_functions(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows rows,
            connection.query("SELECT routine_name FROM information_schema.routines WHERE routine_type = 'FUNCTION' AND "
                             "routine_schema NOT IN ('mysql', 'sys')"));
  return map_rows(rows, [&](int row) { return rows.text(row, 0); });
}

}  // namespace highwater::connect::mysql_catalog
