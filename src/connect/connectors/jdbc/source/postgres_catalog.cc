#include "connect/connectors/jdbc/source/postgres_catalog.h"

#include <fmt/core.h>

#include <set>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::connect::jdbc_source {
namespace {

// A shared advisory lock with this pair of keys tells the tasks' own transactions, which never write, from others.
constexpr int reader_mark = 0x48574a53;

constexpr char tables_query[] = R"(
SELECT nspname, relname, current_database() FROM pg_class JOIN pg_namespace space ON space.oid = relnamespace
WHERE strpos({}, relkind::text) > 0 AND nspname LIKE {} AND nspname !~ '^pg_' AND nspname <> 'information_schema'
ORDER BY 1, 2)";

constexpr char columns_query[] = R"(
SELECT CASE typtype WHEN 'e' THEN 'text' ELSE typname::text END, attnotnull,
       attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE 'nextval(%',
       (SELECT max(objid) FROM pg_depend JOIN pg_sequence ON seqrelid = objid
        WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum),
       scale(0::money::numeric)
FROM (VALUES {}) result (place, type_id, table_id, number) JOIN pg_type ON pg_type.oid = type_id::oid
     LEFT JOIN pg_attribute ON attrelid = table_id::oid AND attnum = number
     LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
ORDER BY place)";

// The relations behind a query, a view or a partitioned table are those that this transaction has locked. Sessions
// without a user are the server's own. A prepared transaction has no process, and cannot write any further.
constexpr char transactions_query[] = R"(
WITH locks AS (SELECT * FROM pg_locks WHERE mode <> 'SIReadLock'),
     own AS (SELECT relation FROM locks WHERE pid = pg_backend_pid() AND relation >= 16384),
     watched AS (SELECT relation FROM own UNION ALL
                 SELECT seqrelid FROM pg_sequence WHERE {1} AND NOT EXISTS (
                   SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = seqrelid
                          AND deptype IN ('a', 'i') AND refobjid NOT IN (SELECT relation FROM own))),
     others AS (
       SELECT virtualtransaction, pid, bool_or(locktype = 'virtualxid') AS is_running,
              bool_or(mode = 'RowExclusiveLock' AND relation IN (SELECT relation FROM watched)
                      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())) AS writes
       FROM locks GROUP BY 1, 2
       HAVING NOT bool_or(locktype = 'advisory' AND classid = {0} AND objid = {0}))
SELECT virtualtransaction, pid, writes FROM others LEFT JOIN pg_stat_activity activity USING (pid)
WHERE writes OR is_running AND (activity.pid IS NULL OR datname = current_database() AND usesysid IS NOT NULL
                                                        AND application_name <> 'pg_dump'))";

}  // namespace

TaskResult<std::vector<TableName>> list_tables(postgres::Connection& connection, const Options& options) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(tables_query, jdbc::literal(options.relation_kinds),
                                                                    jdbc::literal(options.schema_pattern))));
  std::vector<TableName> tables;
  for (int row = 0; row < rows.size(); ++row) {
    TableName table{rows.text(row, 0), rows.text(row, 1), rows.text(row, 2)};
    if (options.admits(table)) tables.push_back(std::move(table));
  }
  return tables;
}

TaskResult<std::vector<ResultColumn>> begin_reading(postgres::Connection& connection, const std::string& relation,
                                                    const Options& options) {
  // Each statement needs a new snapshot.
  HW_TRY(
      connection.execute(fmt::format("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; {0} {1}, "
                                     "pg_advisory_xact_lock_shared({2}, {2})",
                                     postgres::format_settings(postgres::Scope::transaction),
                                     jdbc::transaction_settings(options.address), reader_mark)));
  auto shape = connection.query(fmt::format("SELECT * FROM {} LIMIT 0", relation));
  // The table may be created later, or have been dropped since the search for tables.
  if (!shape && shape.error().sql_state == postgres::sql_states::undefined_table) return retriable(shape.error().text);
  if (!shape) return std::unexpected(shape.error());
  const PGresult* result = shape->native();
  std::vector<ResultColumn> columns;
  std::set<std::string> names;
  std::string origins;
  for (int i = 0; i < PQnfields(result); ++i) {
    columns.push_back({.name = PQfname(result, i), .modifier = PQfmod(result, i)});
    if (!names.insert(columns.back().name).second)
      return fatal(fmt::format("the query has two columns named {}", printable(columns.back().name)));
    origins += fmt::format("{}({}, {}, {}, {})", i == 0 ? "" : ", ", i, PQftype(result, i), PQftable(result, i),
                           PQftablecol(result, i));
  }
  if (columns.empty()) return columns;
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(columns_query, origins)));
  for (int row = 0; ResultColumn & column : columns) {
    column.type = rows.text(row, 0);
    column.is_required = rows.flag(row, 1);
    column.is_serial = rows.flag(row, 2);
    column.sequence = rows.integer(row, 3);
    if (column.type == "money") column.modifier = static_cast<std::int32_t>(rows.integer(row, 4));
    ++row;
  }
  return columns;
}

TaskResult<std::vector<OpenTransaction>> list_open_transactions(postgres::Connection& connection,
                                                                const Options& options) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(transactions_query, reader_mark, !options.uses_time)));
  std::vector<OpenTransaction> open;
  for (int row = 0; row < rows.size(); ++row) open.push_back({rows.text(row, 0), rows.text(row, 1), rows.flag(row, 2)});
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
  RowSamples samples;
  for (int row = 0; row < rows.size(); ++row) {
    RowSamples::Row& sample = samples.rows[rows.integer(row, 0)];
    for (int index = 1; const std::uint32_t name : names)
      sample[name] = static_cast<std::uint32_t>(rows.integer(row, index++));
  }
  return samples;
}

}  // namespace highwater::connect::jdbc_source
