#include "services/connectors/postgres_source/catalog.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

namespace highwater::connect::postgres_source {
namespace {

using postgres::quote_name;
using postgres::quote_text;

// Follows domains and one array to the type of the elements. The key is the replica identity's index if there is one,
// because a delete has no other columns.
constexpr std::string_view columns_query = R"(
WITH RECURSIVE given(place, name, type, modifier) AS (VALUES {1}),
resolved(place, type, modifier, is_array, depth) AS (
  SELECT place, type::oid, modifier, false, 0 FROM given
  UNION ALL
  SELECT place, CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.typelem END,
         CASE WHEN t.typtype = 'd' AND modifier < 0 THEN t.typtypmod ELSE modifier END, is_array OR t.typtype <> 'd', depth + 1
  FROM resolved JOIN pg_type t ON t.oid = type WHERE t.typtype = 'd' OR (t.typcategory = 'A' AND t.typlen = -1 AND t.typstorage <> 'p' AND NOT is_array)),
key AS (SELECT (indkey::int2[])[0:indnkeyatts - 1] AS numbers FROM pg_index
        WHERE indrelid = {0} AND (indisprimary OR indisreplident) ORDER BY indisreplident DESC LIMIT 1)
SELECT DISTINCT ON (g.place) coalesce(t.typname, 'text'), r.modifier, r.is_array, t.typtype = 'e',
       (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid),
       a.attnotnull, (SELECT array_position(numbers, a.attnum) FROM key), pg_get_expr(d.adbin, d.adrelid)
FROM given g JOIN resolved r USING (place) LEFT JOIN pg_type t ON t.oid = r.type
LEFT JOIN pg_attribute a ON a.attrelid = {0} AND a.attname = g.name
LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
ORDER BY g.place, r.depth DESC)";

TaskResult<> execute(postgres::Connection& connection, const std::string& sql) {
  const auto done = connection.query(sql);
  return done ? TaskResult<>() : std::unexpected(done.error());
}

// Otherwise a key may be incomplete, or missing because the table was dropped.
void key_from_identity(const Relation& relation, std::vector<ColumnInfo>& columns) {
  if (relation.has_full_identity || std::ranges::none_of(relation.columns, &RelationColumn::is_identity)) return;
  bool agrees = true;
  for (std::size_t i = 0; i < columns.size(); ++i)
    agrees = agrees && relation.columns[i].is_identity == columns[i].key_position.has_value();
  for (std::size_t i = 0; i < columns.size() && !agrees; ++i) {
    columns[i].key_position = relation.columns[i].is_identity ? std::optional(static_cast<int>(i)) : std::nullopt;
    columns[i].is_required = columns[i].is_required || relation.columns[i].is_identity;
  }
}

TaskResult<std::vector<std::string>> unpublished_tables(postgres::Connection& connection, const Options& options) {
  const auto tables = list_tables(connection, options);
  if (!tables) return std::unexpected(tables.error());
  const auto rows = connection.query("SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = " +
                                     quote_text(options.publication));
  if (!rows) return std::unexpected(rows.error());
  std::set<std::string> published;
  for (int row = 0; row < rows->size(); ++row)
    published.insert(quoted_name({.schema = rows->text(row, 0), .name = rows->text(row, 1)}));
  std::vector<std::string> names;
  for (const Relation& table : *tables)
    if (!published.contains(quoted_name(table))) names.push_back(quoted_name(table));
  if (tables->empty() && options.publication_mode == "filtered")
    return fatal("no table matches the include and exclude lists; they name tables as SCHEMA.TABLE");
  return names;
}

}  // namespace

std::string quoted_name(const Relation& relation) {
  return quote_name(relation.schema) + "." + quote_name(relation.name);
}

TaskResult<std::vector<Relation>> list_tables(postgres::Connection& connection, const Options& options) {
  const auto rows = connection.query(
      "SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
      "WHERE relkind = 'r' AND relpersistence = 'p' ORDER BY nspname, relname");
  if (!rows) return std::unexpected(rows.error());
  std::vector<Relation> tables;
  for (int row = 0; row < rows->size(); ++row) {
    Relation table{.id = static_cast<std::uint32_t>(rows->integer(row, 0)),
                   .schema = rows->text(row, 1),
                   .name = rows->text(row, 2)};
    if (options.captures(table.schema, table.name)) tables.push_back(std::move(table));
  }
  return tables;
}

TaskResult<std::vector<RelationColumn>> list_columns(postgres::Connection& connection, const Relation& relation) {
  const auto rows = connection.query(
      fmt::format("SELECT attname, atttypid, atttypmod FROM pg_attribute "
                  "WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum",
                  relation.id));
  if (!rows) return std::unexpected(rows.error());
  std::vector<RelationColumn> columns;
  columns.reserve(static_cast<std::size_t>(rows->size()));
  for (int row = 0; row < rows->size(); ++row)
    columns.push_back({rows->text(row, 0), static_cast<std::uint32_t>(rows->integer(row, 1)),
                       static_cast<std::int32_t>(rows->integer(row, 2))});
  return columns;
}

TaskResult<Table> describe_table(postgres::Connection& connection, const Relation& relation, const Options& options,
                                 const Logger& log) {
  std::vector<ColumnInfo> columns;
  std::string given;
  for (const RelationColumn& column : relation.columns) {
    given += fmt::format("{}({}, {}, {}, {})", given.empty() ? "" : ", ", columns.size(), quote_text(column.name),
                         column.type, column.modifier);
    columns.push_back({.name = column.name});
  }
  const auto rows =
      columns.empty() ? postgres::Rows() : connection.query(fmt::format(columns_query, relation.id, given));
  if (!rows) return std::unexpected(rows.error());
  int row = 0;
  for (ColumnInfo& column : columns) {
    column.type = {rows->text(row, 0), static_cast<std::int32_t>(rows->integer(row, 1)), rows->flag(row, 2),
                   rows->flag(row, 3), rows->text(row, 4)};
    column.is_required = rows->flag(row, 5);
    if (!rows->text(row, 6).empty()) column.key_position = static_cast<int>(rows->integer(row, 6));
    column.default_expression = rows->text(row++, 7);
  }
  key_from_identity(relation, columns);
  return Table(relation.schema, relation.name, columns, options, log);
}

TaskResult<> prepare_publication(postgres::Connection& connection, const Options& options, const Logger& log) {
  const std::string name = quote_name(options.publication);
  const auto found =
      connection.query("SELECT 1 FROM pg_publication WHERE pubname = " + quote_text(options.publication));
  if (!found) return std::unexpected(found.error());
  if (found->size() == 0) {
    if (options.publication_mode == "disabled")
      return fatal(fmt::format("the publication {} does not exist, and publication.autocreate.mode is disabled", name));
    const char* scope = options.publication_mode == "all_tables" ? " FOR ALL TABLES" : "";
    if (auto created = execute(connection, "CREATE PUBLICATION " + name + scope); !created) return created;
  }
  const auto missing = unpublished_tables(connection, options);
  if (!missing) return std::unexpected(missing.error());
  for (const std::string& table : *missing) {
    if (options.publication_mode != "filtered") {
      log.warn("The table {} is not in the publication {}, so its changes are not captured", table, name);
    } else if (auto added = execute(connection, fmt::format("ALTER PUBLICATION {} ADD TABLE ONLY {}", name, table));
               !added) {
      return added;
    }
  }
  return {};
}

TaskResult<std::optional<Slot>> find_slot(postgres::Connection& connection, const Options& options) {
  const auto rows = connection.query(
      "SELECT confirmed_flush_lsn - '0/0', wal_status = 'lost', plugin = 'pgoutput' AND database = current_database(), "
      "active, restart_lsn - '0/0', "
      "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0' "
      "FROM pg_replication_slots WHERE slot_name = " +
      quote_text(options.slot));
  if (!rows) return std::unexpected(rows.error());
  if (rows->size() == 0) return std::nullopt;
  if (!rows->flag(0, 2))
    return fatal(fmt::format("the replication slot {} belongs to another database or plugin; choose another slot.name",
                             options.slot));
  // Until its reader has gone, the slot may advance beyond the offset that this task has read.
  if (rows->flag(0, 3))
    return retriable(fmt::format("the replication slot {} is active for another connection", options.slot));
  return Slot{rows->integer(0, 0), rows->flag(0, 1), rows->integer(0, 4), rows->integer(0, 5)};
}

}  // namespace highwater::connect::postgres_source
