// Turns the value of a record into a row of a table. Fields are matched by name.
#pragma once

#include <highwater/serde/schema.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/foundation/base/properties.h"
#include "connect/connectors/iceberg/table/schema.h"
#include "serde/cdc/members.h"

namespace highwater::connect::iceberg {

struct RowOptions {
  bool ignores_case = false;
  bool ignores_unknown_fields = false;
  bool forces_optional = false;                              // of new columns
  std::map<std::int32_t, std::vector<std::string>> aliases;  // by field id
  std::optional<Field> number_type;                          // of new columns for numbers without a schema
  bool avoids_time = false;                                  // as the type of new columns, because Spark cannot read it
  Field variable_decimal_type{.kind = Kind::decimal, .length = max_precision, .scale = 18};

  // Takes the aliases from the table's name mapping.
  void read_name_mapping(const Properties& table_properties);
};

// The names of a struct's children.
class NameIndex {
 public:
  NameIndex(const Field& parent, const RowOptions& options);

  void add(std::string_view name, std::size_t index);
  // An exact match comes first.
  std::optional<std::size_t> find(std::string_view name) const;

 private:
  bool ignores_case_;
  std::map<std::string, std::size_t, std::less<>> exact_, folded_;
};

struct RowError {
  std::string text;
  bool is_general = false;  // every record with this schema would fail, so the fault is not the record's
  std::string column;       // the full name of one whose type cannot hold the value
};

// Members of a record that have no value yet, in ascending order, and the columns that they match.
struct Omissions {
  std::vector<std::size_t> members;
  std::vector<std::size_t> columns;
  bool is_captured = false;            // so a text is no spelling of a number, and must read back the same
  std::vector<std::string> respelled;  // captured members whose texts become fractions that read back otherwise
};

class RowConverter {
 public:
  RowConverter(Field root, RowOptions options);
  RowConverter(const RowConverter&) = delete;  // names_ points into root_

  // Fails if anything would be lost. The error names the field and quotes no value. The columns of omitted members
  // stay null, even if they are required.
  Result<Value, RowError> convert(const serde::TypedValue& record, Omissions* omissions = nullptr) const;

 private:
  struct Mismatch {
    std::string path;
    std::string reason;
    bool is_general = false;
    bool is_type = false;
  };
  using Converted = Result<Value, Mismatch>;

  void index_names(const Field& field);
  Converted convert(const Field& column, const Value& value, const serde::Schema& schema) const;
  Converted convert_struct(const Field& column, const Value& value, const serde::Schema& schema,
                           Omissions* omissions = nullptr) const;
  std::optional<std::size_t> column_of(const Field& parent, std::string_view name, std::size_t index) const;
  Converted fill_missing(const Field& column, Value row, const Value& value, const serde::Schema& schema,
                         const Omissions* omissions) const;
  Converted convert_items(const Field& column, const Value& value, const serde::Schema& schema) const;

  Field root_;
  RowOptions options_;
  std::unordered_map<const Field*, NameIndex> names_;  // of each struct
};

using cdc::find_member;
using cdc::has_members;
using cdc::item_schema;
using cdc::Member;
using cdc::member_of;

// Null, or arrays and maps of nothing else. Without a schema, it says nothing about the type of a column.
bool is_untyped(const Value& value);

}  // namespace highwater::connect::iceberg
