// A TABLE_MAP event: how the columns of the following row events are encoded. Source: libbinlogevents' rows_event.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::connect::mysql_binlog {

// The protocol's codes. All sizes of TEXT and BLOB are `blob`; BINARY is `string`, and VARBINARY `varchar`.
enum class ColumnType : std::uint8_t {
  tiny = 1,
  small = 2,
  integer = 3,
  float32 = 4,
  float64 = 5,
  null = 6,
  old_timestamp = 7,
  big = 8,
  medium = 9,
  date = 10,
  old_time = 11,
  old_datetime = 12,
  year = 13,
  varchar = 15,
  bit = 16,
  timestamp = 17,
  datetime = 18,
  time = 19,
  compressed_blob = 140,
  compressed_varchar = 141,
  vector = 242,
  json = 245,
  decimal = 246,
  enumeration = 247,
  set = 248,
  blob = 252,
  string = 254,
  geometry = 255,
};

struct ColumnFormat {
  ColumnType type = ColumnType::null;
  // string, varchar: the most bytes. bit: the bits. decimal: the precision. enumeration, set: the bytes of a value.
  // blob, json, geometry, vector: the bytes of a value's length, so 1 for TINYBLOB and 4 for LONGBLOB.
  std::uint32_t length = 0;
  // Digits after the point, of a decimal or a time. The event lacks them for the old_ types, where MariaDB can have
  // some (mysql56_temporal_format=OFF): set them in a copy of the columns, and give that to the RowReader.
  std::uint8_t scale = 0;

  // With binlog_row_metadata=MINIMAL, which is MySQL 8's default, or FULL:
  std::optional<bool> is_unsigned;
  std::uint32_t collation = 0;  // 0 if unknown
  // With FULL:
  std::string name;
  std::vector<std::string> members;  // of an ENUM or SET, in the column's character set
};

struct TableMap {
  static constexpr std::size_t max_columns = 4096;

  std::uint64_t id = 0;
  // Within one Decoder, maps with the same serial number are equal. So a check against the definition can be cached.
  std::uint64_t serial = 0;
  std::string database;
  std::string table;
  std::vector<ColumnFormat> columns;
  bool has_names = false;  // binlog_row_metadata=FULL
  // Not empty if a column has a type that is unknown here. Then `columns` is empty, and reading rows fails with this.
  std::string problem;
};

// The flavors differ in which columns the optional metadata counts.
enum class Writer : std::uint8_t { mysql, mariadb };

// `body` follows the common header, and lacks the checksum.
Result<TableMap> parse_table_map(std::string_view body, Writer writer);

}  // namespace highwater::connect::mysql_binlog
