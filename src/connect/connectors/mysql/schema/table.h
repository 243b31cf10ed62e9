// The definition of a MySQL or MariaDB table: what the binlog's row events do not say about their columns. All text is
// UTF-8. A Catalog builds these from DDL statements.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::connect::mysql_schema {

struct TableId {
  std::string database = {};
  std::string table = {};

  std::string to_string() const { return database + "." + table; }
  auto operator<=>(const TableId&) const = default;
};

// The type that the server stores, after synonyms: BOOL is tinyint, SERIAL is bigint, FLOAT(30) is float64, and CHAR
// with the character set `binary` is binary. The four sizes of TEXT are one type, as are those of BLOB and all spatial
// types. MariaDB's JSON is text.
enum class DataType : std::uint8_t {
  tinyint,
  smallint,
  mediumint,
  integer,
  bigint,
  decimal,
  float32,
  float64,
  bit,
  date,
  time,
  datetime,
  timestamp,
  year,
  character,
  varchar,
  text,
  binary,
  varbinary,
  blob,
  enumeration,
  set,
  json,
  geometry,
  vector,
  uuid,
  inet4,
  inet6,
};

// Whether values of the type have a character set.
constexpr bool has_charset(DataType type) {
  return type == DataType::character || type == DataType::varchar || type == DataType::text ||
         type == DataType::enumeration || type == DataType::set;
}

struct Default {
  enum class Kind : std::uint8_t {
    none,        // no DEFAULT clause
    null,        // DEFAULT NULL
    string,      // `text` is the content, without quotes and escapes
    number,      // as written, with its sign: -1.50, 1e3
    boolean,     // true or false in the case in which it was written
    bits,        // b'101' and 0b101: the binary digits
    hex,         // x'4A' and 0x4A: the hexadecimal digits
    now,         // CURRENT_TIMESTAMP and its synonyms; no text
    expression,  // computed by the server; no text
  };
  Kind kind = Kind::none;
  std::string text = {};

  bool operator==(const Default&) const = default;
};

struct Column {
  std::string name = {};
  DataType type = DataType::integer;
  // As Debezium reports them, which follows the statement's spelling: "INT UNSIGNED ZEROFILL", "INTEGER", "BOOLEAN",
  // "MEDIUMTEXT", "POINT", "JSON". The number is one of java.sql.Types.
  std::string type_name = {};
  int jdbc_type = 0;
  // The numbers in parentheses, so `length` is also the fractional digits of a time. Without them, as in Debezium:
  // DECIMAL has 10 and 0, BIT and ENUM have 1, and SET has twice its labels less one.
  std::optional<int> length = {};
  std::optional<int> scale = {};
  bool is_unsigned = false;  // also set by ZEROFILL and SERIAL
  bool zerofill = false;
  // If has_charset(type), in lower case: the column's own, or that of the table when the column was defined. "utf8"
  // and "utf8mb3" both occur.
  std::string charset = {};
  bool nullable = true;
  Default default_value = {};
  bool auto_increment = false;
  bool generated = false;  // AS (expression), AS ROW START or AS ROW END
  bool invisible = false;  // SELECT * leaves it out; row events have it
  // Of ENUM and SET, without quotes, escapes and trailing spaces. SHOW CREATE TABLE prints '?' for a character beyond
  // U+FFFF: see Catalog::set_labels.
  std::vector<std::string> labels = {};
  std::string comment = {};

  bool operator==(const Column&) const = default;
};

struct Index {
  enum class Kind : std::uint8_t { primary, unique, other };
  struct Part {
    std::string column = {};  // empty for an expression
    int prefix = 0;           // 0: the whole column
    bool descending = false;  // in MySQL, where such a part cannot serve a foreign key

    bool operator==(const Part&) const = default;
  };
  std::string name = {};
  Kind kind = Kind::other;
  std::vector<Part> parts = {};
  bool using_hash = false;
  bool for_foreign_key = false;  // the server added it, and drops it when another index can serve

  bool operator==(const Index&) const = default;
};

struct Table {
  TableId id = {};
  // The first columns of a row event, in its order. They include invisible columns, MySQL's generated primary key and
  // the implicit row_start and row_end of a system-versioned table.
  std::vector<Column> columns = {};
  // The names of the columns that identify a row: the primary key or, as in Debezium, a unique key whose columns
  // are NOT NULL. May be empty.
  std::vector<std::string> key = {};
  std::vector<Index> indexes = {};
  std::string charset = {};       // the default for new columns
  std::string engine = "innodb";  // in lower case
  std::string comment = {};
  // A row event may have up to this many further columns after `columns`, which no query can read: MariaDB's hashes of
  // long unique keys and MySQL's columns of functional indexes. Skip their values.
  std::size_t max_hidden_columns = 0;
  // MariaDB's system versioning: the names of the period's columns, or empty.
  std::string row_start = {};
  std::string row_end = {};
  bool implicit_period = false;  // the server added those columns
  bool is_sequence = false;      // MariaDB logs a sequence as a table of one row
  // The start and end columns of MariaDB's application-time period, or empty.
  std::vector<std::string> period = {};

  // The position in `columns`. Column names ignore case.
  std::optional<std::size_t> find(std::string_view column) const;
  bool operator==(const Table&) const = default;
  std::vector<std::size_t> key_cells() const {
    std::vector<std::size_t> cells;
    for (const std::string& name : key)
      if (const auto cell = find(name)) cells.push_back(*cell);
    return cells;
  }
};

}  // namespace highwater::connect::mysql_schema
