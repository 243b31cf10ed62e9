#include "serde/plain/envelope_schema.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/untyped_field.h"

namespace highwater::serde {
namespace {

struct EnvelopeType {
  Type type;
  std::string_view name;
  std::string_view logical_name = {};
};

// Logical types come first, so that a search by name finds them before their base types.
constexpr EnvelopeType envelope_types[] = {{Type::decimal, "bytes", "org.apache.kafka.connect.data.Decimal"},
                                           {Type::date, "int32", "org.apache.kafka.connect.data.Date"},
                                           {Type::time, "int32", "org.apache.kafka.connect.data.Time"},
                                           {Type::timestamp, "int64", "org.apache.kafka.connect.data.Timestamp"},
                                           {Type::boolean, "boolean"},
                                           {Type::int8, "int8"},
                                           {Type::int16, "int16"},
                                           {Type::int32, "int32"},
                                           {Type::int64, "int64"},
                                           {Type::float32, "float"},
                                           {Type::float64, "double"},
                                           {Type::string, "string"},
                                           {Type::bytes, "bytes"},
                                           {Type::array, "array"},
                                           {Type::map, "map"},
                                           {Type::structure, "struct"}};
constexpr std::string_view precision_parameter = "connect.decimal.precision";

void add_children(Json& json, const Schema& schema, const CodecOptions& options) {
  if (schema.type() == Type::array) json.add("items", to_envelope_schema(schema.element(), options));
  if (schema.type() == Type::map) {
    json.add("keys", to_envelope_schema(schema.key(), options));
    json.add("values", to_envelope_schema(schema.value(), options));
  }
  if (schema.type() != Type::structure) return;
  Json& fields = json.add("fields", Json::array());
  for (const Field& field : schema.fields())
    if (!is_untyped(field)) fields.push(to_envelope_schema(field.schema, options)).add("field", field.name);
}

Json parameters_of(const Schema& schema) {
  Json parameters;
  if (schema.type() == Type::decimal) {
    parameters.set("scale", std::to_string(schema.scale()));
    if (schema.precision() > 0) parameters.set(precision_parameter, std::to_string(schema.precision()));
  }
  for (const auto& [name, value] : schema.parameters())
    if (name != avro_logical_type_parameter) parameters.set(name, value);
  return parameters;
}

highwater::Result<Schema> read_envelope_struct(const Json& json) {
  if (!json["fields"].is_array()) return failure("a struct schema needs an array \"fields\"");
  std::vector<Field> fields;
  std::set<std::string_view> names;
  for (const Json& field : json["fields"].items()) {
    const auto name = field["field"].as_string();
    if (!name || !names.insert(*name).second) return failure("each field of a struct schema needs a unique name");
    auto schema = from_envelope_schema(field);
    if (!schema) return schema;
    fields.push_back({std::string(*name), std::move(*schema)});
  }
  return Schema::structure(std::move(fields));
}

highwater::Result<Schema> read_envelope_type(Type type, const Json& json) {
  if (type == Type::structure) return read_envelope_struct(json);
  if (type == Type::decimal) {
    const auto scale = whole_number<std::int16_t>(json["parameters"]["scale"].text());
    if (!scale) return failure("a decimal schema needs the parameter \"scale\"");
    return Schema::decimal(whole_number<std::uint16_t>(json["parameters"][precision_parameter].text()).value_or(0),
                           *scale);
  }
  if (!is_container(type)) return Schema(type);
  const Json& items = json[type == Type::array ? "items" : "values"];
  if (items.is_null() || (type == Type::map && json["keys"].is_null()))
    return failure("an array schema needs \"items\", and a map schema \"keys\" and \"values\"");
  auto item = from_envelope_schema(items);
  if (!item) return item;
  if (type == Type::array) return Schema::array(std::move(*item));
  auto key = from_envelope_schema(json["keys"]);
  if (!key) return key;
  return Schema::map(std::move(*key), std::move(*item));
}

}  // namespace

Json to_envelope_schema(const Schema& schema, const CodecOptions& options) {
  if (!schema) return {};
  const EnvelopeType& type = *std::ranges::find(envelope_types, schema.type(), &EnvelopeType::type);
  Json json = Json::object({{"type", type.name}});
  add_children(json, schema, options);
  json.add("optional", schema.is_optional());
  if (!type.logical_name.empty()) {
    json.add("name", type.logical_name);
    json.add("version", 1);
  } else {
    if (!schema.name().empty()) json.add("name", schema.name());
    if (schema.version()) json.add("version", *schema.version());
  }
  if (!schema.doc().empty()) json.add("doc", schema.doc());
  if (Json parameters = parameters_of(schema); !parameters.is_null()) json.add("parameters", std::move(parameters));
  std::string text;
  if (!schema.default_value().is_null() && json_encoder(schema, options)->encode(schema.default_value(), text))
    json.add("default", Json::parse(text).value_or(Json()));
  return json;
}

highwater::Result<Schema> from_envelope_schema(const Json& json) {
  if (json.is_null()) return Schema();
  const auto* type = std::ranges::find_if(envelope_types, [&](const EnvelopeType& known) {
    return known.name == json["type"].text() &&
           (known.logical_name.empty() || known.logical_name == json["name"].text());
  });
  if (type == std::end(envelope_types))
    return failure(fmt::format("unknown schema type \"{:.100}\"", json["type"].text()));
  auto base = read_envelope_type(type->type, json);
  if (!base) return base;
  Schema schema = base->with_optional(json["optional"].as_bool().value_or(false));
  if (type->logical_name.empty() && json["name"].is_string()) schema = schema.with_name(json["name"].text());
  if (const auto number = whole_number<int>(json["version"].text()); number && type->logical_name.empty())
    schema = schema.with_version(number);
  if (json["doc"].is_string()) schema = schema.with_doc(json["doc"].text());
  Parameters parameters;
  for (const auto& [name, value] : json["parameters"].members())
    if (type->type != Type::decimal || (name != "scale" && name != precision_parameter))
      parameters.emplace_back(name, value.text());
  if (!parameters.empty()) schema = schema.with_parameters(std::move(parameters));
  if (json["default"].is_null()) return schema;
  auto value = json_decoder(schema, {.decimals_as_base64 = true})->decode(json["default"].dump());
  if (!value) return failure("invalid default value: " + value.error().text);
  return schema.with_default(std::move(*value));
}

}  // namespace highwater::serde
