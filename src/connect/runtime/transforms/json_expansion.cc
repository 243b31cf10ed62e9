#include "connect/runtime/transforms/json_expansion.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/json/json.h"
#include "serde/plain/conversion.h"
#include "serde/plain/untyped_field.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_values = 1'000'000;
constexpr std::size_t max_depth = 64;
constexpr std::size_t max_name_bytes = 1000;

// What the values at one place in a document have in common. The elements of an array share a place.
struct Shape {
  Type type = Type::null;
  bool has_null = false;
  std::vector<Shape> children;                 // the element of an array, or the members in their first order
  std::map<std::string, std::size_t> by_name;  // indexes of children
  std::string name;
};

Result<Type> type_of(const Json& json) {
  if (json.is_string()) return Type::string;
  if (json.is_bool()) return Type::boolean;
  if (!json.is_number()) return json.is_array() ? Type::array : Type::structure;
  if (const auto number = json.as_int()) return std::in_range<std::int32_t>(*number) ? Type::int32 : Type::int64;
  if (json.text().find_first_of(".eE") == std::string::npos) return failure("an integer exceeds 64 bits");
  return Type::float64;
}

Result<void> merge(Shape& shape, const Json& json) {
  shape.has_null |= json.is_null();
  if (json.is_null()) return {};
  HW_ASSIGN(const Type type, type_of(json));
  const Type narrow = std::min(shape.type, type), wide = std::max(shape.type, type);
  const bool widens = narrow == Type::int32 && (wide == Type::int64 || wide == Type::float64);
  if (narrow != Type::null && narrow != wide && !widens) return failure("an array has values of several types");
  shape.type = wide;
  if (json.is_array()) shape.children.resize(1);
  for (const Json& item : json.items()) HW_TRY(merge(shape.children.front(), item));
  for (const auto& [name, value] : json.members()) {
    const auto [entry, is_new] = shape.by_name.try_emplace(name, shape.children.size());
    if (is_new) shape.children.push_back({.name = name});
    HW_TRY(merge(shape.children[entry->second], value));
  }
  return {};
}

Schema untyped(const Schema& schema) { return schema.with_parameter(std::string(serde::untyped_parameter), "true"); }

Result<Schema> schema_of(const Shape& shape, const std::string& path, JsonNulls nulls) {
  if (shape.type == Type::null)
    return shape.has_null && nulls == JsonNulls::as_bytes ? Schema(Type::bytes).optional()
                                                          : untyped(Schema(Type::string).optional());
  if (shape.type == Type::array) {
    HW_ASSIGN(const Schema element, schema_of(shape.children.front(), path, nulls));
    if (!element.parameter(serde::untyped_parameter)) return Schema::array(element).optional();
    return untyped(Schema::array(element.with_parameters({})).optional());
  }
  if (shape.type != Type::structure) return Schema(shape.type).optional();
  if (path.size() > max_name_bytes) return failure("the path of an object is too long");
  std::vector<serde::Field> fields;
  for (const Shape& child : shape.children) {
    if (child.type == Type::null && nulls == JsonNulls::omit) continue;
    HW_ASSIGN(Schema schema, schema_of(child, path + "." + child.name, nulls));
    fields.push_back({child.name, std::move(schema)});
  }
  return Schema::structure(std::move(fields)).with_name(path).optional();
}

// Objects with different members each get all fields, so the result can be much larger than the text.
Result<Value> value_of(const Json& json, const Schema& schema, std::size_t& values) {
  if (json.is_null()) return Value();
  if (json.is_string()) return serde::text_value(json.text());
  if (json.is_bool()) return Value::boolean(json.as_bool() == true);
  if (schema.type() == Type::float64) return Value::float64(json.as_double().value_or(0));
  if (json.is_number()) return Value::integer(schema.type(), json.as_int().value_or(0));
  const std::size_t count = json.is_array() ? json.size() : schema.fields().size();
  values += count;
  if (values > max_values) return failure("it has too many values");
  Value container = Value::container(schema.type(), count);
  const std::span<Value> items = container.mutable_items();
  for (std::size_t i = 0; i < json.items().size(); ++i) {
    HW_ASSIGN(items[i], value_of(json.at(i), schema.element(), values));
  }
  for (const auto& [name, value] : json.members()) {
    const auto index = schema.field_index(name);
    if (!index) continue;
    HW_ASSIGN(items[*index], value_of(value, schema.fields()[*index].schema, values));
  }
  return container;
}

}  // namespace

Result<TypedValue> expand_json(std::string_view text, const std::string& name, JsonNulls nulls) {
  HW_ASSIGN(const Json json, Json::parse(text, {.max_depth = max_depth, .max_values = max_values}));
  Shape shape;
  HW_TRY(merge(shape, json));
  HW_ASSIGN(const Schema schema, schema_of(shape, name, nulls));
  if (!serde::is_container(schema.type())) return failure("it is neither an object nor an array");
  std::size_t values = 0;
  HW_ASSIGN(Value value, value_of(json, schema, values));
  return TypedValue{schema, std::move(value)};
}

}  // namespace highwater::connect
