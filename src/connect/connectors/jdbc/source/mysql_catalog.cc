#include "connect/connectors/jdbc/source/mysql_catalog.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/message.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc_source {
namespace {

using mysql::quote_name;
using mysql::quote_text;

constexpr std::uint8_t geometry_type = 255;

constexpr char statements_query[] = R"(
SELECT id, time, LEFT(info, 4096) FROM information_schema.processlist
WHERE command IN ('Query', 'Execute') AND id <> CONNECTION_ID() AND info NOT LIKE 'SELECT%' ORDER BY time DESC)";

// `text` is in lower case.
bool is_write(std::string_view text) {
  for (text = trim(text); text.starts_with("/*") || text.starts_with("--") || text.starts_with('#');) {
    const std::string_view closing = text.starts_with("/*") ? "*/" : "\n";
    const std::size_t end = text.find(closing);
    if (end == std::string_view::npos) return true;
    text = trim(text.substr(end + closing.size()));
  }
  const std::string_view word = text.substr(0, text.find_first_not_of("abcdefghijklmnopqrstuvwxyz"));
  return jdbc::is_in("insert,update,replace,load", word) || (word == "with" && text.contains("update"));
}

}  // namespace

TaskResult<std::vector<TableName>> list_tables(mysql::Connection& connection, const Options& options) {
  const bool has_pattern = !options.schema_pattern.empty();
  const std::string is_chosen = has_pattern ? "table_schema LIKE " + quote_text(options.schema_pattern)
                                : options.address.mysql->settings.database.empty() ? "TRUE"
                                                                                   : "table_schema = DATABASE()";
  // A list reaches into another database only if it names that.
  const bool names_databases =
      !has_pattern &&
      (!options.included.empty() ||
       std::ranges::any_of(options.whitelist, [](const std::string& entry) { return entry.contains('.'); }));
  HW_ASSIGN(const auto chosen, mysql_catalog::list_tables(connection, is_chosen));
  HW_ASSIGN(const auto all, names_databases ? mysql_catalog::list_tables(connection) : chosen);
  std::set<std::string> chosen_databases;
  for (const mysql_catalog::Table& one : chosen) chosen_databases.insert(one.database);
  std::vector<TableName> tables;
  for (const mysql_catalog::Table& one : all) {
    using Kind = mysql_catalog::Table::Kind;
    TableName table{one.database, one.name};
    const char* kinds = one.kind == Kind::view ? "v" : one.kind == Kind::table ? "rp" : "";
    if (options.relation_kinds.find_first_of(kinds) == std::string::npos || !options.admits(table)) continue;
    const auto names_it = [&](const std::string& entry) { return entry != table.name && table.is_named_by(entry); };
    if (chosen_databases.contains(one.database) || !options.included.empty() ||
        std::ranges::any_of(options.whitelist, names_it))
      tables.push_back(std::move(table));
  }
  return tables;
}

TaskResult<std::int64_t> server_utc_offset(mysql::Connection& connection) {
  HW_ASSIGN(const mysql::Rows rows,
            connection.query("SELECT TIMESTAMPDIFF(SECOND, NOW(), CONVERT_TZ(NOW(), '+00:00', @@global.time_zone))"));
  return rows.integer(0, 0);
}

TaskResult<std::optional<RunningStatement>> oldest_writer(mysql::Connection& connection, const TableName& table) {
  HW_ASSIGN(const mysql::Rows rows, connection.query(statements_query));
  for (int row = 0; row < rows.size(); ++row) {
    const std::string text = http::to_lower(rows.text(row, 2));
    if (is_write(text) && text.contains(http::to_lower(table.name)))
      return RunningStatement{rows.integer(row, 0), std::clamp<std::int64_t>(rows.integer(row, 1), 0, INT32_MAX)};
  }
  return std::nullopt;
}

TaskResult<std::vector<mysql::Field>> describe_query(mysql::Connection& connection, const std::string& query) {
  // A LIMIT of the query's own overrides this one.
  HW_TRY(connection.execute("SET sql_select_limit = 0"));
  HW_ASSIGN(const std::vector<mysql::Field> fields, connection.stream(query));
  for (std::span<const mysql::TextCell> row;;) {
    HW_ASSIGN(row, connection.next_row());
    if (row.empty()) break;
  }
  HW_TRY(connection.execute("SET sql_select_limit = 18446744073709551615"));
  return fields;
}

TaskResult<std::optional<NumberedTable>> find_numbering(mysql::Connection& connection,
                                                        std::span<const mysql::Field> fields,
                                                        const std::string& column) {
  const auto field = std::ranges::find(fields, column, &mysql::Field::name);
  if (field == fields.end() || field->origin_table.empty()) return std::nullopt;
  const auto shape = connection.query(
      fmt::format("SELECT * FROM {} LIMIT 0", quote_name(field->origin_database, field->origin_table)));
  if (!shape && shape.error().is_retriable()) return std::unexpected(shape.error());
  const int index = shape ? shape->column(field->origin_name) : -1;
  if (index < 0 || !shape->fields()[static_cast<std::size_t>(index)].is_auto_increment) return std::nullopt;
  return NumberedTable{{field->origin_database, field->origin_table}, field->origin_name};
}

TaskResult<RowSamples> sample_rows(mysql::Connection& connection, const NumberedTable& numbered,
                                   const RowSamples& earlier, std::optional<std::int64_t> offset) {
  const std::string table = quote_name(numbered.table.schema, numbered.table.name);
  const std::string id = quote_name(numbered.column);
  HW_ASSIGN(const mysql::Rows shape, connection.query(fmt::format("SELECT * FROM {} LIMIT 0", table)));
  std::string list = id;
  std::vector<std::uint32_t> columns;
  for (const mysql::Field& field : shape.fields()) {
    if (field.name == numbered.column || field.type == geometry_type || columns.size() == RowSamples::max_columns)
      continue;
    columns.push_back(crypto::crc32c(as_bytes(fmt::format("{} {} {}", field.name, field.type, field.decimals))) &
                      0xffff);
    list += field.collation == mysql::binary_collation
                ? fmt::format(", CRC32({})", quote_name(field.name))
                : fmt::format(", CRC32(CONVERT({} USING utf8mb4))", quote_name(field.name));
  }
  HW_ASSIGN(const mysql::Rows ends, connection.query(fmt::format("SELECT MIN({0}), MAX({0}) FROM {1}", id, table)));
  std::string ids = fmt::format("{}, {}", ends.integer(0, 0), ends.integer(0, 1));
  if (!earlier.rows.empty() && earlier.rows.rbegin()->first < offset) {
    HW_ASSIGN(const mysql::Rows last, connection.query(fmt::format("SELECT MAX({0}) FROM {1} WHERE {0} <= {2}", id,
                                                                   table, offset.value_or(0))));
    ids += fmt::format(", {}", last.integer(0, 0));
  }
  for (const auto& entry : earlier.rows) ids += fmt::format(", {}", entry.first);
  HW_ASSIGN(const mysql::Rows rows,
            connection.query(fmt::format("SELECT {} FROM {} WHERE {} IN ({}) LIMIT 100", list, table, id, ids)));
  return RowSamples::from_rows(rows, columns);
}

TaskResult<std::int64_t> server_start(mysql::Connection& connection) {
  constexpr int max_tries = 3;
  // The uptime must be of the same second as the time.
  for (int count = 0; count < max_tries; ++count) {
    HW_ASSIGN(const mysql::Rows before, connection.query("SELECT UNIX_TIMESTAMP()"));
    HW_ASSIGN(const mysql::Rows uptime, connection.query("SHOW GLOBAL STATUS LIKE 'Uptime'"));
    HW_ASSIGN(const mysql::Rows after, connection.query("SELECT UNIX_TIMESTAMP()"));
    if (uptime.size() == 1 && before.integer(0, 0) == after.integer(0, 0))
      return before.integer(0, 0) - uptime.integer(0, 1);
  }
  return 0;
}

}  // namespace highwater::connect::jdbc_source
