// The scalars of MySQL's binary JSON, in the text that Debezium gives them. Source: json_binary.h of the server.
#pragma once

#include <cstdint>
#include <string>

#include "connect/connectors/mysql/binlog/cursor.h"

namespace highwater::connect::mysql_binlog {

enum class JsonType : std::uint8_t {
  small_object = 0,
  large_object = 1,
  small_array = 2,
  large_array = 3,
  literal = 4,
  int16 = 5,
  uint16 = 6,
  int32 = 7,
  uint32 = 8,
  int64 = 9,
  uint64 = 10,
  float64 = 11,
  string = 12,
  opaque = 15,
};

// Fails the cursor for a damaged value or another type.
void append_json_scalar(std::string& out, JsonType type, Cursor& in);

}  // namespace highwater::connect::mysql_binlog
