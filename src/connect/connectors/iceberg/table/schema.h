// The schema of an Iceberg table in format version 2 or 3, and its JSON (table specification, appendix C).
#pragma once

#include <highwater/serde/value.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "serde/parquet/schema.h"

namespace highwater::connect::iceberg {

using serde::Value;

inline constexpr int max_precision = 38;
inline constexpr std::int32_t no_id = -1;

// In a row, a date is an int32 of days, times are an int64 of microseconds unless Field::is_nanos, a decimal has its
// column's scale, and a uuid is 16 bytes.
enum class Kind : std::uint8_t {
  boolean,
  int32,
  int64,
  float32,
  float64,
  date,
  time,
  timestamp,
  timestamptz,
  string,
  uuid,
  binary,
  fixed,
  decimal,
  structure,
  list,
  map,
};

struct Field {
  std::int32_t id = no_id;  // until assign_ids()
  std::string name;
  bool is_required = false;
  Kind kind = Kind::structure;
  int length = 0;  // of a fixed; the precision of a decimal
  int scale = 0;
  std::vector<Field> children;  // the fields; the element; the key and the value
  std::string doc;
  bool is_nanos = false;  // of a timestamp
  Value write_default;    // for a record without the field; it comes from `others`
  Json others;            // further members of the field's JSON, which are written back as they are

  bool is_primitive() const { return kind < Kind::structure; }
  bool is_timestamp() const { return kind == Kind::timestamp || kind == Kind::timestamptz; }
  // As in the JSON: "long", "decimal(9, 2)", "struct".
  std::string type_name() const;
  bool operator==(const Field&) const = default;
};

struct TableSchema {
  std::int32_t id = 0;
  Field root;
  std::vector<std::int32_t> identifier_ids;

  static Result<TableSchema> parse(const Json& json);
  Json to_json() const;
};

// Numbers the fields below `root` that have no id, from after `last_id`.
void assign_ids(Field& root, std::int32_t& last_id);
// Fails if a name is empty, or two fields have the same full name; catalogs report that as a server error. A field
// without an id must also differ in more than letter case, or Spark could select neither.
Result<void> check_names(const Field& root);
// In lower case, also beyond ASCII.
std::string folded_name(std::string_view name);
// A field with a type such as "decimal(9, 2)".
std::optional<Field> parse_primitive_type(std::string_view name);
// By a name such as "address.city". It does not look into lists and maps.
const Field* find_field(const Field& root, std::string_view name);
// The indexes of the children that lead to the field, through structs only. Empty if there is none.
std::vector<std::size_t> path_to(const Field& root, std::int32_t id);
serde::parquet::Node to_parquet(const Field& root);

// The binary single-value serialization (appendix D) of a primitive that is not null.
std::string to_bound(const Field& type, const Value& value);
std::optional<Value> from_bound(const Field& type, std::string_view bytes);

// Nothing unless the number is within 0 and INT32_MAX.
std::optional<std::int32_t> as_id(const Json& json);

}  // namespace highwater::connect::iceberg
