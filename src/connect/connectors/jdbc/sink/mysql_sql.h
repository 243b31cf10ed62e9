// Statements as MySQL's SQL. Names are always quoted, and values are literals. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/jdbc/sink/dialect.h"
#include "connect/connectors/jdbc/sink/evolution.h"
#include "connect/connectors/jdbc/sink/mysql_values.h"
#include "connect/connectors/jdbc/sink/statement.h"

namespace highwater::connect::jdbc_sink::my {

// ON DUPLICATE KEY UPDATE takes any unique index, so with others it could overwrite the row of another key.
enum class Uniqueness : std::uint8_t { key_only, other_indexes };
// The server's error when an upsert prevents that.
inline constexpr unsigned other_row_error = 1242;

// A unique index takes nulls as different. In one with this name, the sink keeps a single row for them.
inline constexpr std::string_view null_keys_index = "`highwater_key`";

// The SQL for consecutive changes of one statement: the head, rows with separators between them, and the tail.
class ChangeSql {
 public:
  // `targets` are those of the statement's columns.
  ChangeSql(const Statement& statement, std::vector<Target> targets, Uniqueness uniqueness,
            const mysql::Server& server);

  struct Built {
    std::size_t count = 0;   // of the changes in the SQL
    std::string problem;     // if not empty, why the next is a bad record
    bool is_narrow = false;  // the column that the sink would create has no such problem
  };
  // Replaces `sql` with one statement of at most `max_bytes` for the first changes, which are of this statement. Each
  // row of a look-up begins with the index of its change.
  Built build(std::string& sql, std::span<const Change> changes, std::size_t max_bytes, const Options& options) const;
  // How many of the change's values are the empty string that an ENUM has in place of an invalid one.
  std::size_t invalid_labels(const Change& change, const Options& options) const;

 private:
  // Sets the problem.
  void append_row(std::string& sql, const Change& change, const Options& options, Built& built) const;

  // The text before the literal of a column.
  struct Piece {
    std::string text;
    std::size_t column = 0;
    bool is_default = false;  // instead of the literal
    std::string after = {};
  };

  std::vector<Column> columns_;
  std::vector<Target> targets_;
  std::string head_, separator_, row_end_, tail_;
  std::string same_key_tail_;  // for Change::needs_same_key
  bool is_look_up_ = false;
  std::vector<Piece> pieces_;
  std::size_t max_rows_ = 1;
};

std::string create_table_sql(const Statement& statement, const mysql::Server& server, const Options& options);
// The columns admit null, because the table may have rows.
std::string add_columns_sql(const Statement& statement, std::span<const Column* const> columns,
                            const mysql::Server& server, const Options& options);
std::string alter_column_sql(const Statement& statement, const Alteration& alteration, const mysql::Server& server,
                             const Options& options);
// Keeps all else of the column's definition in `ddl`, which is from SHOW CREATE TABLE. Nothing if that has none.
std::optional<std::string> widen_column_sql(const Statement& statement, const Alteration& alteration,
                                            std::string_view ddl, std::string_view collation);
// `keys` are the stored columns of the statement's key, with their whole types.
std::string admit_null_keys_sql(const Statement& statement, std::span<const StoredColumn> keys);
// `stored` has the table's columns, and may lack those that are yet to be added.
std::string replace_key_sql(const Statement& statement, std::span<const StoredColumn> stored,
                            const mysql::Server& server, const Options& options);
// What makes a column JSON in MariaDB's SHOW CREATE TABLE.
std::string json_check(std::string_view column);
// The table's own, from SHOW CREATE TABLE.
std::string comment_in(std::string_view ddl);
std::string comment_table_sql(const std::string& table, std::string_view comment);
SideTableSql side_table_sql();
// Of a new column that is no key.
std::string new_column_type(const Schema& schema, const mysql::Server& server, const Options& options);

}  // namespace highwater::connect::jdbc_sink::my
