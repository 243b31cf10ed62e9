#include "connect/connectors/mysql/source/definitions.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/source/transaction_reader.h"

namespace highwater::connect::mysql_source {
namespace {

constexpr unsigned column_access_denied = 1143;

// Without the cast, MariaDB would also leave out a database `Sys`.
constexpr std::string_view tables_query =
    "SELECT t.TABLE_SCHEMA, t.TABLE_NAME, e.TRANSACTIONS, t.TABLE_TYPE FROM information_schema.TABLES t "
    "LEFT JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE "
    "WHERE t.TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE') "
    "AND CAST(t.TABLE_SCHEMA AS BINARY) NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')";

std::string without_counter(std::string_view ddl) {
  constexpr std::string_view option = " AUTO_INCREMENT=";
  const std::size_t start = ddl.find(option, ddl.rfind("\n) "));
  if (start == std::string_view::npos) return std::string(ddl);
  const std::size_t end = std::min(ddl.size(), ddl.find_first_not_of("0123456789", start + option.size()));
  return std::string(ddl.substr(0, start)).append(ddl.substr(end));
}

TaskResult<> add_definition(mysql::Connection& connection, const TableId& id, Definition definition,
                            const Options& options, Definitions& definitions) {
  using namespace mysql::error_code;
  if (auto ddl = show_create(connection, id)) {
    definition.ddl = std::move(*ddl);
    definitions.emplace(id, std::move(definition));
  } else {
    const unsigned code = connection.last_error_code();
    const bool is_dropped = code == unknown_table || code == unknown_database;
    const bool is_needed = !id.table.empty() && options.reads(id);
    if (!is_dropped && (is_needed || (!is_denied(code) && ddl.error().is_retriable())))
      return std::unexpected(ddl.error());
  }
  return {};
}

}  // namespace

bool is_denied(unsigned code) {
  using namespace mysql::error_code;
  return code == table_access_denied || code == database_access_denied || code == column_access_denied;
}

TaskResult<std::string> show_create(mysql::Connection& connection, const TableId& id) {
  const auto rows =
      connection.query(id.table.empty() ? "SHOW CREATE DATABASE " + mysql::quote_name(id.database)
                                        : "SHOW CREATE TABLE " + mysql::quote_name(id.database, id.table));
  if (!rows)
    return during("Reading the definition of " + (id.table.empty() ? id.database : id.to_string()), rows.error());
  return rows->text(0, 1);
}

TaskResult<Definitions> read_definitions(mysql::Connection& connection, Scope scope, const Options& options) {
  Definitions definitions;
  HW_ASSIGN(
      const mysql::Rows databases,
      connection.query(
          "SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA"));
  for (int row = 0; row < databases.size(); ++row)
    if (const std::string name = databases.text(row, 0); options.stores_database(name))
      HW_TRY(add_definition(connection, {name},
                            {.charset = databases.text(row, 1), .collation = databases.text(row, 2)}, options,
                            definitions));
  if (scope == Scope::databases) return definitions;
  HW_ASSIGN(const mysql::Rows tables, connection.query(tables_query));
  for (int row = 0; row < tables.size(); ++row)
    if (const TableId id{tables.text(row, 0), tables.text(row, 1)}; options.stores(id))
      HW_TRY(add_definition(
          connection, id,
          {.is_transactional = tables.text(row, 2) == "YES", .is_sequence = tables.text(row, 3) == "SEQUENCE"}, options,
          definitions));
  return definitions;
}

TaskResult<std::vector<TableId>> list_tables(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows rows,
            connection.query("SELECT table_schema, table_name FROM information_schema.tables WHERE table_type IN "
                             "('BASE TABLE', 'SYSTEM VERSIONED') ORDER BY 1, 2"));
  std::vector<TableId> tables;
  for (int row = 0; row < rows.size(); ++row) tables.push_back({rows.text(row, 0), rows.text(row, 1)});
  return tables;
}

TaskResult<std::optional<PresentTable>> read_table(mysql::Connection& connection, const TableId& id,
                                                   const mysql_schema::Server& dialect) {
  auto ddl = show_create(connection, id);
  if (!ddl) {
    const unsigned code = connection.last_error_code();
    if (code == mysql::error_code::unknown_table || code == mysql::error_code::unknown_database) return PresentTable();
    if (!is_denied(code) && ddl.error().is_retriable()) return std::unexpected(ddl.error());
    return std::nullopt;
  }
  mysql_schema::Catalog catalog(dialect);
  if (!catalog.apply(*ddl, {.database = id.database}) || !catalog.find(id)) return std::nullopt;
  return PresentTable{std::move(*ddl), catalog.find(id)};
}

bool is_same_definition(std::string_view left, std::string_view right) {
  return left == right || without_counter(left) == without_counter(right);
}

std::set<TableId> changed_tables(const mysql_schema::Effect& effect) {
  std::set<TableId> tables;
  if (effect.kind == mysql_schema::Effect::Kind::schema) tables.insert(effect.tables.begin(), effect.tables.end());
  for (const auto& change : effect.changes) tables.insert({change.id, change.previous_id.value_or(change.id)});
  for (const auto& unknown : effect.unknown) tables.insert(unknown.id);
  return tables;
}

TaskResult<std::map<TableId, Coordinates>> find_changed_tables(mysql::Connection& connection, const Position& from,
                                                               const Server& server, const Options& options,
                                                               const TaskContext& context) {
  HW_ASSIGN(const Position end, read_log_end(connection));
  std::map<TableId, Coordinates> tables;
  std::optional<Coordinates> unreadable;
  const auto on_statement = [&](const Statement& statement, const Coordinates& at) {
    const auto effect = mysql_schema::Catalog(server.dialect).apply(statement.sql, statement.session);
    if (!effect && !unreadable) unreadable = at;
    if (!effect) return;
    for (const TableId& table : changed_tables(*effect)) tables.emplace(table, at);
  };
  HW_TRY(scan_log(from, end.at, {.on_statement = on_statement}, options, context));
  if (unreadable && !options.skips_unreadable_ddl)
    return fatal(fmt::format("The statement at {} may change a table, and cannot be read", unreadable->text()));
  return tables;
}

}  // namespace highwater::connect::mysql_source
