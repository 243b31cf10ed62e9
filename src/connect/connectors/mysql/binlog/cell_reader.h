// The encodings of values in a row image. Sources: the pack() and store() methods in the servers' field.cc.
#pragma once

#include <cstdint>

#include "connect/connectors/mysql/binlog/cell.h"
#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/table_map.h"

namespace highwater::connect::mysql_binlog {

// Fails the cursor for bytes that are no value of the column. A compressed column gives its compressed bytes.
Cell read_cell(Cursor& in, const ColumnFormat& column);

// The servers' packed times without their fractions, as in columns and in JSON. They fail `in` if out of range.
Time unpack_time(Cursor& in, std::uint64_t packed, std::uint64_t microseconds);
DateTime unpack_datetime(Cursor& in, std::uint64_t packed, std::uint64_t microseconds);

}  // namespace highwater::connect::mysql_binlog
