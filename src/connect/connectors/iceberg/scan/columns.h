// The columns of an Iceberg table as a reader sees them. Nothing here is shared with the sink's conversions, so that a
// fault of those shows in a comparison.
#pragma once

#include <highwater/serde/value.h>

#include <cstdint>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/json/json.h"

namespace highwater::connect::iceberg_scan {

using serde::Value;

// A type, and the Value that a row has for it.
enum class ColumnType : std::uint8_t {
  boolean,
  integer,  // int and long: an int64
  float32,
  float64,
  decimal,
  date,       // an int64 of days since 1970
  time,       // an int64 of microseconds since midnight
  timestamp,  // an int64 of microseconds since 1970, like the next one
  timestamptz,
  timestamp_ns,  // an int64 of nanoseconds since 1970, like the next one
  timestamptz_ns,
  string,
  uuid,    // 16 bytes
  binary,  // also fixed, geometry and geography
  structure,
  list,
  map,
  unsupported,  // such as variant; a scan of it fails
};

struct Column {
  std::int32_t id = 0;
  std::string name;
  ColumnType type = ColumnType::structure;
  std::string type_name;         // as the table states it
  int scale = 0;                 // of a decimal
  std::vector<Column> children;  // the fields; the element; the key and the value
  Json initial_default;          // of rows that were written before the column was added
};

// The top-level columns of a schema in the table's metadata.
Result<std::vector<Column>> parse_columns(const Json& schema);
// Its value in a file that lacks it.
Result<Value> default_of(const Column& column);

}  // namespace highwater::connect::iceberg_scan
