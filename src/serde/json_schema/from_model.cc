#include <algorithm>

#include "serde/json_schema/model.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/conversion.h"
#include "serde/plain/untyped_field.h"

namespace highwater::serde::json_schema {
namespace {

Json subschema_of(const Schema& schema);

Json with_index(Json property, std::size_t index) {
  property.set("connect.index", index);
  return property;
}

Json object_schema(std::span<const Field> fields) {
  Json json = Json::object({{"type", "object"}});
  if (fields.empty()) return json;
  Json& properties = json.add("properties", Json::object());
  for (std::size_t i = 0; i < fields.size(); ++i)
    if (!is_untyped(fields[i])) properties.add(fields[i].name, with_index(subschema_of(fields[i].schema), i));
  return json;
}

Json container_schema(const Schema& schema) {
  const auto with = [](Json json, std::string_view keyword, Json nested) {
    json.add(keyword, std::move(nested));
    return json;
  };
  if (schema.type() == Type::structure) return object_schema(schema.fields());
  if (schema.type() == Type::array)
    return with(Json::object({{"type", "array"}}), "items", subschema_of(schema.element()));
  if (schema.key().type() == Type::string || !schema.key())
    return with(Json::object({{"type", "object"}, {"connect.type", "map"}}), "additionalProperties",
                subschema_of(schema.value()));
  const Field entry[] = {{"key", schema.key()}, {"value", schema.value()}};
  return with(Json::object({{"type", "array"}, {"connect.type", "map"}}), "items", object_schema(entry));
}

Json scalar_schema(const Schema& schema) {
  const Type type = schema.type();
  if (type == Type::boolean) return Json::object({{"type", "boolean"}});
  if (type == Type::string) return Json::object({{"type", "string"}});
  const char* name = type == Type::bytes ? "string" : is_integer(type) || is_temporal(type) ? "integer" : "number";
  const auto* logical = std::ranges::find(logical_names, type, &LogicalName::type);
  if (logical == std::end(logical_names)) return Json::object({{"type", name}, {"connect.type", type_name(type)}});
  return Json::object(
      {{"type", name}, {"title", logical->title}, {"connect.version", 1}, {"connect.type", logical->connect_type}});
}

void add_parameters(Json& json, const Schema& schema) {
  Json parameters = Json::object(), symbols = Json::array();
  if (schema.type() == Type::decimal) parameters.add("scale", std::to_string(schema.scale()));
  if (schema.precision() > 0) parameters.add("connect.decimal.precision", std::to_string(schema.precision()));
  for (const auto& [name, value] : schema.parameters()) {
    if (name == avro_logical_type_parameter) continue;
    if (!name.starts_with(enum_parameter)) {
      parameters.add(name, value);
    } else if (name != enum_parameter) {
      symbols.push(value);
    }
  }
  if (symbols.size() > 0) json.add("enum", std::move(symbols));
  if (parameters.size() > 0) json.add("connect.parameters", std::move(parameters));
}

Json subschema_of(const Schema& schema) {
  if (!schema) return Json::object();
  Json branches = Json::array();
  if (schema.is_optional()) branches.push(Json::object({{"type", "null"}}));
  if (is_union(schema)) {
    for (const Field& field : schema.fields())
      branches.push(with_index(subschema_of(field.schema.with_optional(false)),
                               static_cast<std::size_t>(&field - schema.fields().data())));
  } else {
    Json json = is_container(schema.type()) ? container_schema(schema) : scalar_schema(schema);
    if (!schema.name().empty() && !json.contains("title")) json.add("title", schema.name());
    if (!schema.doc().empty()) json.add("description", schema.doc());
    if (schema.version()) json.set("connect.version", *schema.version());
    if (!schema.default_value().is_null())
      json.add("default", Json::parse(to_json(schema.default_value(), schema)).value_or(Json()));
    add_parameters(json, schema);
    if (!schema.is_optional()) return json;
    branches.push(std::move(json));
  }
  Json json = Json::object();
  json.add("oneOf", std::move(branches));
  return json;
}

}  // namespace

Result<Json> json_of_model(const Schema& schema) {
  if (schema.depth() > max_depth || schema.type_count() > max_schema_types)
    return schema_error("the schema is nested too deeply or has too many types");
  return subschema_of(schema);
}

}  // namespace highwater::serde::json_schema
