#include "toolkit/records/time_fields.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "serde/avro/schema.h"
#include "serde/plain/field_index.h"
#include "serde/plain/iso_time.h"

namespace highwater::decoding {
namespace {

using serde::Type;
using serde::Value;
using serde::avro::Node;

// As a filter finds a member: by its exact name, or else ignoring case.
template <class Fields>
auto find_field(const Fields& fields, std::string_view name) {
  const auto exact = std::ranges::find_if(fields, [&](const auto& field) { return field.name == name; });
  if (exact != fields.end()) return exact;
  return std::ranges::find_if(fields, [&](const auto& field) { return serde::equal_ignoring_case(field.name, name); });
}

// The JSON does not tell which of several branches a value has.
const Node* only_branch(const Node* type) {
  if (type == nullptr || type->kind != serde::avro::Kind::union_of) return type;
  return type->value_branches() == 1 ? type->branches[type->null_branch == 0 ? 1 : 0] : nullptr;
}

Type time_type(const Node* type) {
  return only_branch(type) == nullptr ? Type::null : only_branch(type)->temporal_type;
}
Type time_type(const serde::Schema& type) { return type.type(); }

const Node* child_type(const Node* type, const Value& step) {
  type = only_branch(type);
  if (type == nullptr || type->item != nullptr) return type == nullptr ? nullptr : type->item;
  const auto field = step.type() == Type::string ? find_field(type->fields, step.as_string()) : type->fields.end();
  return field == type->fields.end() ? nullptr : field->type;
}

serde::Schema child_type(const serde::Schema& type, const Value& step) {
  if (type.type() == Type::array) return type.element();
  if (type.type() == Type::map) return type.value();
  if (type.type() != Type::structure || step.type() != Type::string) return {};
  const auto field = find_field(type.fields(), step.as_string());
  return field == type.fields().end() ? serde::Schema() : field->schema;
}

template <class Shape>
Value with_times(const Value& value, const Shape& shape, std::span<const Value> steps) {
  if (!shape) return value;
  if (!steps.empty()) return with_times(value, child_type(shape, steps[0]), steps.subspan(1));
  if (value.type() == Type::string) {
    const Type type = time_type(shape);
    if (type != Type::timestamp && type != Type::date && type != Type::time) return value;
    const auto number = serde::parse_iso_time(type, value.as_string());
    return number ? Value::integer(type, *number) : value;
  }
  std::vector<Value> parts;
  if (value.type() == Type::array) {
    for (const Value& item : value.items()) parts.push_back(with_times(item, child_type(shape, Value()), {}));
    return Value::array(std::move(parts));
  }
  if (value.type() != Type::map) return value;
  for (std::size_t i = 0; i < value.size(); ++i) {
    parts.push_back(value.key(i));
    parts.push_back(with_times(value.value(i), child_type(shape, value.key(i)), {}));
  }
  return Value::map(std::move(parts));
}

}  // namespace

TimeFields::TimeFields(serde::ParsedSchemaPtr schema) {
  if (schema->format() == serde::Format::avro) {
    avro_ = std::move(schema);
  } else {
    model_ = schema->to_model().value_or(serde::Schema());
  }
}

Value TimeFields::typed(const Value& value, std::span<const Value> steps) const {
  if (avro_ == nullptr) return with_times(value, model_, steps);
  return with_times(value, &static_cast<const serde::avro::AvroSchema&>(*avro_).root(), steps);
}

}  // namespace highwater::decoding
