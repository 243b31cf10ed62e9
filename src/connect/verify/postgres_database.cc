#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/http/message.h"
#include "connect/api/scanning.h"
#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/client/value_text.h"
#include "connect/verify/database.h"

namespace highwater::connect::verify {
namespace {

using postgres_catalog::TableId;

struct PostgresType {
  std::string_view names;
  Kind kind = Kind::other;
  std::string_view expression = "{0}";
};

constexpr PostgresType postgres_types[] = {{"bool", Kind::boolean},
                                           {"int2,int4,int8,oid", Kind::integer},
                                           {"numeric", Kind::decimal},
                                           {"money", Kind::decimal, "{0}::numeric"},
                                           {"float4", Kind::float32},
                                           {"float8", Kind::float64},
                                           {"text,varchar,name,citext,enum", Kind::text},
                                           {"bpchar", Kind::padded_text},
                                           {"uuid", Kind::uuid},
                                           {"json,jsonb", Kind::json},
                                           {"hstore", Kind::json, "{0}::json"},
                                           {"bytea", Kind::bytes},
                                           {"bit,varbit", Kind::bits},
                                           {"date", Kind::date},
                                           {"time", Kind::time},
                                           {"timetz", Kind::zoned_time},
                                           {"interval", Kind::interval},
                                           {"timestamp", Kind::timestamp},
                                           {"timestamptz", Kind::instant},
                                           {"point,geometry,geography", Kind::geometry}};

Definition::Column postgres_column(const postgres_catalog::Column& listed, const postgres_catalog::BaseType& base) {
  Definition::Column column{.name = listed.name,
                            .type = {.name = base.is_enum ? "enum" : base.name,
                                     .is_array = base.is_array,
                                     .is_required = listed.is_required,
                                     .server = comparison::Server::postgres},
                            .expression = "{0}",
                            .is_serial = listed.is_serial,
                            .is_generated = listed.is_generated};
  for (const PostgresType& type : postgres_types) {
    if (std::ranges::count(http::split_list(type.names), column.type.name) == 0) continue;
    // The arrays of PostGIS have another delimiter.
    if (column.type.is_array && (type.expression != "{0}" || type.kind == Kind::geometry)) break;
    column.type.kind = type.kind;
    column.expression = type.expression;
  }
  const Kind kind = column.type.kind;
  if ((kind == Kind::time || kind == Kind::zoned_time || kind == Kind::timestamp || kind == Kind::instant) &&
      base.modifier >= 0)
    column.type.digits = base.modifier;
  // The operators of an extension may not be on the search path, and those of text would then take their place.
  column.is_ordered =
      column.expression == "{0}" && !column.type.is_array && (base.is_built_in || (base.is_enum && !base.is_domain));
  return column;
}

TaskResult<Definition> read_definition(postgres::Connection& connection, const std::string& quoted_table) {
  const TableId table(quoted_table);
  Definition definition;
  HW_ASSIGN(const auto columns, postgres_catalog::read_columns(connection, table));
  if (columns.empty()) return definition;
  const auto uses = map_items(columns, &postgres_catalog::Column::type);
  HW_ASSIGN(const auto types, postgres_catalog::resolve_types(connection, uses));
  if (types.size() != columns.size())
    return fatal("the server did not return the data types of all columns of " + quoted_table);
  for (std::size_t i = 0; i < columns.size(); ++i) definition.columns.push_back(postgres_column(columns[i], types[i]));
  HW_ASSIGN(const auto indexes, postgres_catalog::read_indexes(connection, table));
  for (const postgres_catalog::Index& listed : indexes) {
    Definition::Index& index = definition.indexes.emplace_back(Definition::Index{.is_key = listed.is_unique});
    for (const std::int64_t number : listed.columns) {
      const auto column = std::ranges::find(columns, number, &postgres_catalog::Column::number);
      if (column == columns.end()) return retriable("the definition of " + quoted_table + " is changing");
      index.columns.push_back(static_cast<std::size_t>(column - columns.begin()));
      index.is_key = index.is_key && column->is_required;
    }
  }
  return definition;
}

std::string quoted_relation(const postgres_catalog::RelationName& relation) {
  return postgres::quote_name(relation.schema) + "." + postgres::quote_name(relation.name);
}

class Postgres final : public PostgresDatabase {
 public:
  // A policy that hides rows must fail the query.
  Postgres(Open open, const std::string& settings)
      : PostgresDatabase(std::move(open)),
        begin_(fmt::format("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; {}; {} SET LOCAL row_security = off; "
                           "SET LOCAL jit = off;",
                           settings, postgres::format_settings(postgres::Scope::transaction))) {}

  // Names resolve by the search path of its settings.
  template <class Read>
  auto in_transaction(const Read& read) -> decltype(read(std::declval<postgres::Connection&>())) {
    return with_connection([&](postgres::Connection& connection) -> decltype(read(connection)) {
      HW_TRY(connection.execute(begin(connection)));
      auto result = read(connection);
      if (result) HW_TRY(connection.execute("COMMIT"));
      return result;
    });
  }

  TaskResult<Definition> describe(const std::string& quoted_table) override {
    return in_transaction([&](postgres::Connection& connection) { return read_definition(connection, quoted_table); });
  }

  // COPY takes its snapshot before its lock, and would see no rows after an ALTER TABLE that it has waited for.
  TaskResult<> stream(const std::string& quoted_table, const std::string& sql, const OnRow& on_row) override {
    return with_connection([&](postgres::Connection& connection) -> TaskResult<> {
      HW_TRY(connection.query(
          fmt::format("{} SELECT FROM {} LIMIT 0; COPY ({}\n) TO STDOUT", begin(connection), quoted_table, sql)));
      std::string buffer;
      std::vector<Cell> cells;
      for (;;) {
        HW_ASSIGN(const auto data, connection.read_copy(Milliseconds(1000)));
        if (data.is_end) return connection.execute("COMMIT");
        if (data.bytes.empty()) continue;
        cells.clear();
        postgres::split_copy_line(data.bytes, buffer, [&](Cell cell) { cells.push_back(cell); });
        HW_TRY(on_row(cells));
      }
    });
  }

  TaskResult<std::string> full_name(const std::string& quoted_table) override {
    HW_ASSIGN(const auto name, in_transaction([&](postgres::Connection& connection) {
                return postgres_catalog::find_name(connection, TableId(quoted_table));
              }));
    return name ? quoted_relation(*name) : quoted_table;
  }

  TaskResult<std::vector<ForeignKey>> foreign_keys(const std::string& quoted_table) override {
    HW_ASSIGN(const auto listed, in_transaction([&](postgres::Connection& connection) {
                return postgres_catalog::read_foreign_keys(connection, TableId(quoted_table));
              }));
    return map_items(listed, [&](const postgres_catalog::ForeignKey& key) {
      return ForeignKey{quoted_relation(key.child), quoted_relation(key.parent), key.child_columns, key.parent_columns};
    });
  }

  bool is_postgres() const override { return true; }
  std::string quote_name(std::string_view name) const override { return postgres::quote_name(name); }

  std::string literal(std::string_view cell, Kind kind) const override {
    // No text of PostgreSQL has a zero byte, and it would end the statement.
    if (kind != Kind::bytes) return cell.contains('\0') ? "NULL" : jdbc::literal(cell);
    std::string text = "\\x";
    append_hex(text, cell);
    return jdbc::literal(text);
  }

 private:
  std::string begin(const postgres::Connection& connection) const {
    return begin_ + postgres::no_timeouts(connection, postgres::Scope::transaction);
  }

  std::string begin_;
};

}  // namespace

std::unique_ptr<PostgresDatabase> postgres_database(PostgresDatabase::Open open, const std::string& settings) {
  return std::make_unique<Postgres>(std::move(open), settings);
}

}  // namespace highwater::connect::verify
