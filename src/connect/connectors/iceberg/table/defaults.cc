#include "connect/connectors/iceberg/table/defaults.h"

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
  const serde::Type type = column.kind == Kind::structure ? serde::Type::structure
                           : column.kind == Kind::list    ? serde::Type::array
                                                          : serde::Type::map;
  return parse_nested(type, column.children, json, parse_default,
                      [](const Field& child) { return child.others["write-default"]; });
}

}  // namespace highwater::connect::iceberg
