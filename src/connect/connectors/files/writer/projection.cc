#include "connect/connectors/files/writer/projection.h"

#include <algorithm>

#include "serde/plain/avro_logical_type.h"

namespace highwater::connect::storage {
namespace {

serde::Parameters exported_parameters(const Schema& schema) {
  serde::Parameters parameters = schema.parameters();
  std::erase_if(parameters, [](const auto& entry) { return entry.first == serde::avro_logical_type_parameter; });
  return parameters;
}

bool can_project_fields(const Schema& from, const Schema& to) {
  const auto has_place = [&](const serde::Field& field) {
    const auto index = to.field_index(field.name);
    return index && can_project(field.schema, to.fields()[*index].schema);
  };
  const auto gets_value = [&](const serde::Field& field) {
    return from.field_index(field.name) || field.schema.is_optional() || !field.schema.default_value().is_null();
  };
  return std::ranges::all_of(from.fields(), has_place) && std::ranges::all_of(to.fields(), gets_value);
}

bool widens(Type from, Type to) {
  return from < to && ((is_integer(from) && is_integer(to)) || (is_float(from) && is_float(to)));
}

}  // namespace

bool can_project(const Schema& from, const Schema& to) {
  if (from == to) return true;
  if (!from || !to || from.name() != to.name()) return false;
  // A null may be written as the default.
  if (from.is_optional() && (!to.is_optional() || from.default_value() != to.default_value())) return false;
  if (from.type() != to.type()) return widens(from.type(), to.type());
  if (from.type() == Type::structure) return can_project_fields(from, to);
  if (from.type() == Type::array) return can_project(from.element(), to.element());
  if (from.type() == Type::map) return can_project(from.key(), to.key()) && can_project(from.value(), to.value());
  return from.same_type(to) && exported_parameters(from) == exported_parameters(to);
}

Value project(const Value& value, const Schema& from, const Schema& to) {
  if (from == to || value.type() != from.type()) return value;
  if (is_integer(to.type())) return Value::integer(to.type(), value.as_int());
  if (to.type() == Type::float64) return Value::float64(value.as_double());
  if (!is_container(to.type())) return value;
  const bool is_struct = to.type() == Type::structure;
  Value projected = Value::container(to.type(), is_struct ? to.fields().size() : value.items().size());
  const std::span<Value> items = projected.mutable_items();
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (is_struct) {
      const serde::Field& field = to.fields()[i];
      const auto index = from.field_index(field.name);
      items[i] =
          index ? project(value[*index], from.fields()[*index].schema, field.schema) : field.schema.default_value();
    } else if (to.type() == Type::array) {
      items[i] = project(value[i], from.element(), to.element());
    } else {
      items[i] = i % 2 == 0 ? project(value[i], from.key(), to.key()) : project(value[i], from.value(), to.value());
    }
  }
  return projected;
}

}  // namespace highwater::connect::storage
