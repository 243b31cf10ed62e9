// The default values of columns (table specification, "Default values" and "JSON single-value serialization").
#pragma once

#include <optional>

#include "connect/connectors/iceberg/table/schema.h"

namespace highwater::connect::iceberg {

// As in a row. Nothing if the JSON is no value of the column's type.
std::optional<Value> parse_default(const Field& column, const Json& json);

// A struct, list or map, by `type`. `parse(child, json)` reads its parts; `omitted(child)` is the JSON of a missing
// field.
std::optional<Value> parse_nested(serde::Type type, const auto& children, const Json& json, auto parse, auto omitted) {
  std::vector<Value> items;
  bool is_valid = true;
  const auto add = [&](const auto& child, const Json& item) {
    const std::optional<Value> value = parse(child, item);
    is_valid = is_valid && value;
    items.push_back(value.value_or(Value()));
  };
  for (std::size_t index = 0; type == serde::Type::structure && index < children.size(); ++index) {
    const Json* stated = json.find(std::to_string(children[index].id));
    add(children[index], stated != nullptr ? *stated : omitted(children[index]));
  }
  for (std::size_t index = 0; type == serde::Type::array && index < json.size(); ++index)
    add(children[0], json.at(index));
  for (std::size_t index = 0; type == serde::Type::map && index < json["keys"].size(); ++index) {
    add(children[0], json["keys"].at(index));
    add(children[1], json["values"].at(index));
  }
  if (!is_valid) return std::nullopt;
  if (type == serde::Type::structure) return Value::structure(std::move(items));
  return type == serde::Type::array ? Value::array(std::move(items)) : Value::map(std::move(items));
}

}  // namespace highwater::connect::iceberg
