#include "connect/connectors/mysql/source/labels.h"

#include <fmt/core.h>

#include <cstdint>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

std::string as_printed(std::string_view label) {
  constexpr unsigned char first_of_four = 0xF0;
  std::string printed;
  for (std::size_t i = 0; i < label.size();) {
    const bool is_long = static_cast<unsigned char>(label[i]) >= first_of_four;
    printed += is_long ? '?' : label[i];
    i += is_long ? 4 : 1;
  }
  return printed;
}

}  // namespace

// In MariaDB, a recursive query keeps the type of its first row. MySQL keeps it only in a table.
TaskResult<std::vector<std::string>> read_labels(mysql::Connection& connection, const TableId& id,
                                                 const mysql_schema::Column& column) {
  const bool is_mariadb = connection.server().is_mariadb();
  const std::string null_row = fmt::format("SELECT 0 AS n, t.{} AS v FROM (SELECT 1) one LEFT JOIN {} t ON false",
                                           mysql::quote_name(column.name), mysql::quote_name(id.database, id.table));
  const std::string copy = mysql::quote_name(id.database, "highwater_labels");
  if (!is_mariadb)
    HW_TRY(connection.execute(fmt::format("CREATE TEMPORARY TABLE {} (PRIMARY KEY (n)) {}", copy, null_row)));
  std::vector<std::string> labels = column.labels;
  for (std::size_t i = 0; i < labels.size(); ++i) {
    if (!labels[i].contains('?')) continue;
    const std::uint64_t number = column.type == mysql_schema::DataType::set ? std::uint64_t{1} << (i % 64) : i + 1;
    std::string query = "SELECT CONVERT(v USING utf8mb4) FROM ";
    if (is_mariadb) {
      query = fmt::format("WITH RECURSIVE r AS ({} UNION ALL SELECT 1, {} FROM r WHERE n = 0) {} r WHERE n = 1",
                          null_row, number, query);
    } else {
      HW_TRY(connection.execute(fmt::format("REPLACE INTO {} VALUES (0, {})", copy, number)));
      query += copy;
    }
    HW_ASSIGN(const mysql::Rows rows, connection.query(query));
    if (as_printed(rows.text(0, 0)) != as_printed(labels[i]))
      return fatal("The ENUM or SET labels have changed on the server");
    labels[i] = rows.text(0, 0);
  }
  return labels;
}

}  // namespace highwater::connect::mysql_source
