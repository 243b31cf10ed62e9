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

#include "foundation/base/properties.h"
#include "services/connectors/iceberg_table/schema.h"

namespace highwater::connect::iceberg {

struct RowOptions {
  bool ignores_case = false;
  bool ignores_unknown_fields = false;
  bool forces_optional = false;                              // of new columns
  std::map<std::int32_t, std::vector<std::string>> aliases;  // by field id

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

class RowConverter {
 public:
  RowConverter(Field root, RowOptions options);
  RowConverter(const RowConverter&) = delete;  // names_ points into root_

  // Fails if anything would be lost. The error names the field and quotes no value.
  Result<Value> convert(const serde::TypedValue& record) const;

 private:
  struct Mismatch {
    std::string path;
    std::string reason;
  };
  using Converted = Result<Value, Mismatch>;

  void index_names(const Field& field);
  Converted convert(const Field& column, const Value& value, const serde::Schema& schema) const;
  Converted convert_struct(const Field& column, const Value& value, const serde::Schema& schema) const;
  Converted convert_items(const Field& column, const Value& value, const serde::Schema& schema) const;

  Field root_;
  RowOptions options_;
  std::unordered_map<const Field*, NameIndex> names_;  // of each struct
};

// A struct with its schema, or a map with text keys, as a list of named members.
struct Member {
  std::string_view name;
  const Value& value;
  const serde::Schema& schema;
};
bool has_members(const Value& value, const serde::Schema& schema);
Member member_of(const Value& value, const serde::Schema& schema, std::size_t index);
// Of items()[index] of an array or map. None if `schema` is none.
const serde::Schema& item_schema(const serde::Schema& schema, std::size_t index);

// Null, or arrays and maps of nothing else. Without a schema, it says nothing about the type of a column.
bool is_untyped(const Value& value);

}  // namespace highwater::connect::iceberg
