// Finds out where a pipeline puts a table's columns, by passing it a record whose values only name them. So the names
// come from the transforms and the sink themselves, while no real value passes their conversions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect::verify {

// Stands for the value of a source's column.
struct Marker {
  std::size_t column = 0;
  bool is_from_key = false;   // of the record, which is neither masked nor truncated
  bool is_converted = false;  // by a transform

  static std::optional<Marker> of(const Value& value);
  Value value() const;
};

// Those in the value and its fields.
std::vector<Marker> markers_in(const Value& value);

struct Probe {
  std::optional<Record> write;  // of a row; nothing once a transform has dropped it
  std::vector<Record> removal;  // the records for a deleted row
  std::string doubt;            // why not all rows may arrive
};

// Applies the connector's transforms. It fails, with a reason for the user, if the outcome depends on the content.
Result<void> apply_transforms(const ConnectorConfig& config, Probe& probe);

// The names of the fields that lead to a column's marker. Nothing if the value has none.
std::optional<std::vector<std::string>> path_to_column(const TypedValue& value, std::size_t column);
// Also in a map without a schema. Nothing if a field is missing.
std::optional<TypedValue> value_at(TypedValue value, const std::vector<std::string>& path);

}  // namespace highwater::connect::verify
