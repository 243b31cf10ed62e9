// The schema of a Parquet file. A FileSchema is immutable, so any number of writers may share one.
#pragma once

#include <highwater/serde/error.h>
#include <highwater/serde/value.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace highwater::serde::parquet {

// A logical type, and the Value that it takes. "Integer" is any integer or temporal Value; it is stored as it is, so it
// must already be in the column's unit.
enum class Kind : std::uint8_t {
  boolean,
  int8,  // an integer within the range, like the next three
  int16,
  int32,
  int64,
  float32,
  float64,    // float32 or float64
  decimal,    // a decimal or integer that fits the precision and scale without rounding
  date,       // an integer: days since 1970
  time,       // an integer: units since midnight
  timestamp,  // an integer: units since 1970
  string,     // a string or bytes in UTF-8, like the next two
  enumeration,
  json,
  binary,     // bytes or a string
  fixed,      // the same, of `length` bytes
  uuid,       // 16 bytes, most significant first
  structure,  // a structure with one value for each child
  list,       // an array; one child
  map,        // a map; two children, of which the first, the key, is required
};

enum class TimeUnit : std::uint8_t { millis, micros, nanos };

struct Node {
  std::string name = {};  // the children of lists and maps are "element", "key" and "value" whatever they say here
  Kind kind = Kind::structure;
  bool is_optional = false;
  std::optional<std::int32_t> field_id = {};
  int precision = 0;
  int scale = 0;
  // Of `fixed`. A decimal is stored in this many bytes; with 0 as INT32, INT64 or in the fewest bytes, as Iceberg
  // requires; with `variable_length` as BYTE_ARRAY.
  int length = 0;
  TimeUnit unit = TimeUnit::millis;
  bool is_utc = true;  // isAdjustedToUTC of a time or timestamp
  // Written in place of a null, unless it is null itself.
  Value default_value = {};
  std::vector<Node> children = {};

  static constexpr int variable_length = -1;
};

// The values are those of parquet.thrift.
enum class PhysicalType : std::uint8_t {
  boolean = 0,
  int32 = 1,
  int64 = 2,
  float32 = 4,
  float64 = 5,
  byte_array = 6,
  fixed_len_byte_array = 7,
};

// A leaf of the schema.
struct Column {
  const Node* node = nullptr;
  std::vector<std::string> path = {};  // without the root, with "list" and "key_value"
  PhysicalType type = PhysicalType::boolean;
  std::size_t width = 0;  // bytes of a value; 0 for BYTE_ARRAY
  std::uint8_t max_definition = 0;
  std::uint8_t max_repetition = 0;
};

class FileSchema {
 public:
  static constexpr std::size_t max_depth = 64;
  static constexpr std::size_t max_columns = 10'000;

  // `root` is a structure. Refuses what Parquet cannot hold, such as a structure without fields, and names the field.
  static Result<std::shared_ptr<const FileSchema>> create(Node root);

  const Node& root() const { return *root_; }
  // Depth first.
  const std::vector<Column>& columns() const { return columns_; }

 private:
  std::unique_ptr<const Node> root_;
  std::vector<Column> columns_;
};

}  // namespace highwater::serde::parquet
