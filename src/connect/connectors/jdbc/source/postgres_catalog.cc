#include "connect/connectors/jdbc/source/postgres_catalog.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/crc32c.h"
#include "connect/connectors/postgres/catalog/locks.h"
#include "connect/connectors/postgres/catalog/tables.h"

namespace highwater::connect::jdbc_source {

TaskResult<std::vector<TableName>> list_tables(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const auto relations,
            postgres_catalog::list_relations(connection, options.relation_kinds, options.schema_pattern));
  std::vector<TableName> tables;
  for (const postgres_catalog::RelationName& relation : relations) {
    TableName table{relation.schema, relation.name, relation.database};
    if (options.admits(table)) tables.push_back(std::move(table));
  }
  return tables;
}

TaskResult<std::vector<ResultColumn>> begin_reading(postgres::Connection& connection, const std::string& relation,
                                                    const Options& options) {
  // Each statement needs a new snapshot. The cursor is read to its end, and is idle while Kafka is slow.
  HW_TRY(connection.execute(
      fmt::format("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL cursor_tuple_fraction = 1; "
                  "SET LOCAL idle_in_transaction_session_timeout = 0; {} {}, {}",
                  postgres::format_settings(postgres::Scope::transaction), jdbc::transaction_settings(options.address),
                  postgres_catalog::mark_as_reader())));
  auto shape = connection.query(fmt::format("SELECT * FROM {} LIMIT 0", relation));
  // The table may be created later, or have been dropped since the search for tables.
  if (!shape && shape.error().sql_state == postgres::sql_states::undefined_table) return retriable(shape.error().text);
  if (!shape) return std::unexpected(shape.error());
  const PGresult* result = shape->native();
  std::vector<ResultColumn> columns;
  std::set<std::string> names;
  for (int i = 0; i < PQnfields(result); ++i) {
    columns.push_back({.name = PQfname(result, i), .modifier = PQfmod(result, i)});
    if (!names.insert(columns.back().name).second)
      return fatal(fmt::format("the query has two columns named {}", printable(columns.back().name)));
  }
  HW_ASSIGN(const auto described, postgres_catalog::describe_result(connection, *shape));
  for (std::size_t place = 0; place < std::min(columns.size(), described.size()); ++place) {
    ResultColumn& column = columns[place];
    column.type = described[place].type;
    column.is_required = described[place].is_required;
    column.is_serial = described[place].is_serial;
    column.sequence = described[place].sequence;
    if (column.type == "money") column.modifier = described[place].money_scale;
  }
  return columns;
}

TaskResult<std::vector<OpenTransaction>> list_open_transactions(postgres::Connection& connection,
                                                                const Options& options) {
  using enum postgres_catalog::Sequences;
  HW_ASSIGN(const auto transactions,
            postgres_catalog::list_transactions(connection, options.uses_time ? ignored : count_as_writes));
  std::vector<OpenTransaction> open;
  open.reserve(transactions.size());
  for (const postgres_catalog::Transaction& one : transactions) open.push_back({one.id, one.process, one.writes});
  return open;
}

TaskResult<RowSamples> sample_rows(postgres::Connection& connection, const std::string& relation,
                                   std::span<const ResultColumn> columns, const std::string& id_column,
                                   const RowSamples& earlier, std::optional<std::int64_t> offset) {
  const std::string id = postgres::quote_name(id_column);
  std::string list = id;
  std::vector<std::uint32_t> names;
  for (const ResultColumn& column : columns) {
    if (column.name == id_column || names.size() == RowSamples::max_columns) continue;
    names.push_back(crypto::crc32c(as_bytes(fmt::format("{} {} {}", column.name, column.type, column.modifier))) &
                    0xffff);
    list += fmt::format(", hashtext({}::text)", postgres::quote_name(column.name));
  }
  // In one statement, so that all are of one snapshot.
  std::string ids = fmt::format("(SELECT min({0}) FROM {1}), (SELECT max({0}) FROM {1})", id, relation);
  if (!earlier.rows.empty() && earlier.rows.rbegin()->first < offset)
    ids += fmt::format(", (SELECT max({0}) FROM {1} WHERE {0} <= {2})", id, relation, offset.value_or(0));
  for (const auto& entry : earlier.rows) ids += fmt::format(", {}", entry.first);
  HW_ASSIGN(
      const postgres::Rows rows,
      connection.query(fmt::format("SELECT {} FROM {} WHERE {} = ANY (ARRAY[{}]) LIMIT 100", list, relation, id, ids)));
  return RowSamples::from_rows(rows, names);
}

}  // namespace highwater::connect::jdbc_source
