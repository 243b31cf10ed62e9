#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/verify/database.h"

namespace highwater::connect::verify {
namespace {

constexpr std::string_view reading_settings =
    "SET SESSION character_set_results = utf8mb4, time_zone = '+00:00', sql_mode = '', net_write_timeout = 3600, "
    "sql_select_limit = 18446744073709551615, autocommit = 1";

struct MysqlType {
  std::string_view names;
  Kind kind = Kind::other;
  bool is_ordered = false;
  std::string_view expression = "{0}";
};

// The text of a FLOAT has only six digits. An ENUM is ordered by the positions of its labels.
constexpr MysqlType mysql_types[] = {
    {"tinyint,smallint,mediumint,int,bigint,year", Kind::integer, true},
    {"decimal", Kind::decimal, true},
    {"float", Kind::float32, false, "{0} + 0e0"},
    {"double", Kind::float64},
    {"char,varchar", Kind::text, true},
    {"tinytext,text,mediumtext,longtext,enum,set,inet4,inet6", Kind::text},
    {"uuid", Kind::uuid},
    {"json", Kind::json},
    {"binary,varbinary", Kind::bytes, true},
    {"tinyblob,blob,mediumblob,longblob", Kind::bytes},
    {"bit", Kind::bits, false, "BIN({0})"},
    {"date", Kind::date, true},
    {"time", Kind::time},
    {"datetime", Kind::timestamp, true},
    {"timestamp", Kind::instant, true},
    {"geometry,point,linestring,polygon,multipoint,multilinestring,multipolygon,geomcollection,geometrycollection",
     Kind::geometry}};

Definition::Column mysql_column(const mysql_catalog::Column& listed) {
  const std::string declared = http::to_lower(listed.type);
  Definition::Column column{listed.name, {.name = declared.substr(0, declared.find_first_of("( "))}, "{0}"};
  for (const MysqlType& type : mysql_types) {
    if (std::ranges::count(http::split_list(type.names), column.type.name) == 0) continue;
    column.type.kind = type.kind;
    column.is_ordered = type.is_ordered;
    column.expression = type.expression;
  }
  // Other character sets have several codes for one character.
  const std::string& collation = listed.collation;
  if (column.type.kind == Kind::text && !collation.starts_with("utf8") && !collation.starts_with("latin1") &&
      !collation.starts_with("ascii"))
    column.is_ordered = false;
  column.type.server = comparison::Server::mysql;
  column.type.is_required = !listed.is_nullable;
  column.type.has_zero_dates =
      column.type.kind == Kind::date || column.type.kind == Kind::timestamp || column.type.kind == Kind::instant;
  const std::string_view arguments = std::string_view(declared).substr(column.type.name.size());
  column.type.digits = arguments.starts_with('(') ? whole_number<int>(arguments.substr(1, 1)).value_or(0) : 0;
  column.is_serial = listed.extra.contains("auto_increment");
  return column;
}

void add_mysql_index(const mysql_catalog::Index& listed, Definition& definition) {
  Definition::Index index{.is_key = listed.is_unique};
  for (const mysql_catalog::Index::Part& part : listed.parts) {
    const auto column = std::ranges::find(definition.columns, part.column, &Definition::Column::name);
    if (column == definition.columns.end()) return;
    index.columns.push_back(static_cast<std::size_t>(column - definition.columns.begin()));
    index.is_key = index.is_key && column->type.is_required;
    if (part.prefix != 0) column->is_ordered = false;
  }
  definition.indexes.push_back(std::move(index));
}

struct MysqlName {
  std::string database, table;
  bool ignores_case = false;

  std::string quoted() const {
    return ignores_case ? http::to_lower(mysql::quote_name(database, table)) : mysql::quote_name(database, table);
  }
};

// No part of a sink's table has a dot.
TaskResult<MysqlName> resolve_name(mysql::Connection& connection, std::string_view quoted_table) {
  HW_ASSIGN(const mysql::Rows session, connection.query("SELECT DATABASE(), @@lower_case_table_names"));
  const auto unquoted = [](std::string_view part) { return replace_all(part.substr(1, part.size() - 2), "``", "`"); };
  const std::size_t dot = quoted_table.find('.');
  const bool has_database = dot != std::string_view::npos;
  return MysqlName{has_database ? unquoted(quoted_table.substr(0, dot)) : session.text(0, 0),
                   unquoted(quoted_table.substr(has_database ? dot + 1 : 0)), session.integer(0, 1) != 0};
}

class Mysql final : public MysqlDatabase {
 public:
  using MysqlDatabase::MysqlDatabase;

  TaskResult<Definition> describe(const std::string& quoted_table) override {
    return with_connection([&](mysql::Connection& connection) -> TaskResult<Definition> {
      const auto columns = mysql_catalog::list_columns(connection, quoted_table);
      Definition definition;
      if (!columns && (connection.last_error_code() == mysql::error_code::unknown_table ||
                       connection.last_error_code() == mysql::error_code::unknown_database))
        return definition;
      if (!columns) return std::unexpected(columns.error());
      // The list lacks the columns that the user may not read, and this fails if there are any.
      HW_TRY(connection.execute("SELECT * FROM " + quoted_table + " LIMIT 0"));
      for (const mysql_catalog::Column& column : *columns) definition.columns.push_back(mysql_column(column));
      HW_ASSIGN(const auto indexes, mysql_catalog::list_indexes(connection, quoted_table));
      for (const mysql_catalog::Index& index : indexes) add_mysql_index(index, definition);
      return definition;
    });
  }

  TaskResult<> stream(const std::string& /*quoted_table*/, const std::string& sql, const OnRow& on_row) override {
    return with_connection([&](mysql::Connection& connection) -> TaskResult<> {
      const TaskResult<> read = [&] -> TaskResult<> {
        HW_TRY(connection.stream(sql));
        for (;;) {
          HW_ASSIGN(const std::span<const Cell> row, connection.next_row());
          if (row.empty()) return {};
          HW_TRY(on_row(row));
        }
      }();
      if (!read && connection.last_error_code() == mysql::error_code::table_definition_changed)
        return retriable(read.error().text);
      return read;
    });
  }

  TaskResult<std::string> full_name(const std::string& quoted_table) override {
    HW_ASSIGN(const MysqlName name,
              with_connection([&](mysql::Connection& connection) { return resolve_name(connection, quoted_table); }));
    return name.quoted();
  }

  TaskResult<std::vector<ForeignKey>> foreign_keys(const std::string& quoted_table) override {
    return with_connection([&](mysql::Connection& connection) -> TaskResult<std::vector<ForeignKey>> {
      HW_ASSIGN(const MysqlName name, resolve_name(connection, quoted_table));
      HW_ASSIGN(const auto listed, mysql_catalog::list_foreign_keys(connection, name.database, name.table));
      const auto quoted = [&](const mysql_catalog::ForeignKey::End& end) {
        return MysqlName{end.database, end.table, name.ignores_case}.quoted();
      };
      return map_items(listed, [&](const mysql_catalog::ForeignKey& key) {
        return ForeignKey{quoted(key.child), quoted(key.parent), key.child.columns, key.parent.columns};
      });
    });
  }

  bool is_postgres() const override { return false; }
  std::string quote_name(std::string_view name) const override { return mysql::quote_name(name); }

  std::string literal(std::string_view cell, Kind kind) const override {
    // A quoted number would be compared as a double.
    if (kind <= Kind::decimal && !cell.empty() && !cell.contains("--") &&
        cell.find_first_not_of("-.0123456789") == std::string_view::npos)
      return std::string(cell);
    std::string sql;
    kind == Kind::bytes ? mysql::append_bytes(sql, cell) : mysql::append_text(sql, cell);
    return sql;
  }
};

}  // namespace

std::unique_ptr<MysqlDatabase> mysql_database(MysqlDatabase::Open open) {
  return std::make_unique<Mysql>([open = std::move(open)] -> TaskResult<mysql::Connection> {
    HW_ASSIGN(mysql::Connection connection, open());
    HW_TRY(connection.execute(reading_settings));
    HW_TRY(connection.execute("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"));
    return connection;
  });
}

}  // namespace highwater::connect::verify
