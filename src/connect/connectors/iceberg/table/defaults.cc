#include "connect/connectors/iceberg/table/defaults.h"

#include <string>
#include <utility>
#include <vector>

#include "connect/api/scanning.h"
#include "connect/connectors/iceberg/table/scalars.h"

namespace highwater::connect::iceberg {
namespace {

std::optional<Value> primitive_default(const Field& column, const Json& json) {
  if (json.is_array() || json.is_object()) return std::nullopt;
  // Java prints a float with the digits of a double.
  if (column.kind == Kind::float32 && json.as_double()) return Value::float32(static_cast<float>(*json.as_double()));
  if (column.kind == Kind::float64 && json.as_double()) return Value::float64(*json.as_double());
  const bool is_hex = column.kind == Kind::binary || column.kind == Kind::fixed;
  const auto given = is_hex ? bytes_of_hex(json.text()).transform(Value::bytes) : Value::string(json.text());
  return given ? to_primitive(column, *given, {}) : std::nullopt;
}

}  // namespace

std::optional<Value> parse_default(const Field& column, const Json& json) {
  if (json.is_null()) return Value();
  if (column.is_primitive()) return primitive_default(column, json);
  if (column.kind == Kind::list ? !json.is_array() : !json.is_object()) return std::nullopt;
  std::vector<Value> items;
  bool is_valid = true;
  const auto add = [&](const Field& child, const Json& item) {
    const auto value = parse_default(child, item);
    is_valid = is_valid && value;
    items.push_back(value.value_or(Value()));
  };
  if (column.kind == Kind::structure) {
    for (const Field& child : column.children) {
      const Json* item = json.find(std::to_string(child.id));
      add(child, item != nullptr ? *item : child.others["write-default"]);
    }
  }
  for (const Json& element : json.items()) add(column.children[0], element);
  for (std::size_t index = 0; column.kind == Kind::map && index < json["keys"].size(); ++index) {
    add(column.children[0], json["keys"].at(index));
    add(column.children[1], json["values"].at(index));
  }
  if (!is_valid) return std::nullopt;
  if (column.kind == Kind::structure) return Value::structure(std::move(items));
  return column.kind == Kind::list ? Value::array(std::move(items)) : Value::map(std::move(items));
}

}  // namespace highwater::connect::iceberg
