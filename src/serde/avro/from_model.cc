// Translates the model to an Avro schema, as AvroData.fromConnectSchema() does. The parser checks the result.
#include <cmath>
#include <set>
#include <unordered_map>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "serde/avro/binary.h"
#include "serde/avro/conventions.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/conversion.h"
#include "serde/plain/untyped_field.h"

namespace highwater::serde::avro {
namespace {

bool has_string_keys(const Schema& map) { return map.key().type() == Type::string && !map.key().is_optional(); }
bool is_union(const Schema& schema) { return schema.type() == Type::structure && schema.name() == union_name; }

Json nullable_field(std::string_view name, Json type) {
  return Json::object({{"name", name}, {"type", Json::array({"null", std::move(type)})}, {"default", nullptr}});
}

Json array_of(Json item) {
  Json json = Json::object({{"type", "array"}});
  json.add("items", std::move(item));
  return json;
}

std::string_view scalar_name(Type type) {
  if (type == Type::int64 || type == Type::timestamp) return "long";
  if (is_integer(type) || is_temporal(type)) return "int";
  if (is_float(type)) return type == Type::float32 ? "float" : "double";
  return type == Type::decimal ? "bytes" : type_name(type);
}

std::string_view logical_type(const Schema& schema) {
  const Type type = schema.type();
  const std::string_view named = schema.parameter(avro_logical_type_parameter).value_or("");
  // A transform may have changed the type and kept the parameters.
  const Type carrier = named == "uuid" ? Type::string : named.ends_with("-millis") ? Type::timestamp : Type::int64;
  if (!named.empty() && type == carrier) return named;
  if (type == Type::time) return "time-millis";
  if (type == Type::timestamp) return "timestamp-millis";
  return type == Type::date || type == Type::decimal ? type_name(type) : "";
}

class SchemaWriter {
 public:
  explicit SchemaWriter(const TranslationOptions& options) : options_(options) {}

  // `name` is the full name for a record at this place; if it is empty, the schema's own name is used.
  Json write(const Schema& schema, const std::string& name) {
    if (!schema) return write_anything();
    if (!is_union(schema) && !schema.is_optional()) return write_plain(schema, name, Place::alone);
    // Before specification 1.12, a default had to be of the first branch.
    const bool is_null_first = schema.is_optional() && schema.default_value().is_null();
    Json branches = is_null_first ? Json::array({"null"}) : Json::array();
    if (is_union(schema)) {
      for (const Field& member : schema.fields()) {
        branches.push(write_plain(member.schema, nested_name(name, member.name), Place::branch));
      }
    } else {
      branches.push(write_plain(schema, name, Place::alone));
    }
    if (schema.is_optional() && !is_null_first) branches.push("null");
    return branches;
  }

 private:
  enum class Place : std::uint8_t { alone, branch };

  std::string valid(std::string_view name) const { return options_.scrub_names ? scrubbed(name) : std::string(name); }

  std::string valid_full_name(std::string_view name) const {
    const std::size_t dot = name.rfind('.');
    return dot == std::string_view::npos ? valid(name)
                                         : std::string(name.substr(0, dot + 1)) + valid(name.substr(dot + 1));
  }

  std::string nested_name(const std::string& outer, std::string_view step) const {
    if (!options_.names_from_path) return "";
    return (outer.empty() ? std::string(default_record_name) : outer) + "_" +
           (is_valid_name(step) ? std::string(step) : scrubbed(step));
  }

  // Starts the definition of a named type. A name that is taken gets a number.
  Json define(std::string_view kind, std::string_view wanted) {
    const std::string base = valid_full_name(wanted);
    last_name_ = base;
    for (int& number = numbers_.try_emplace(base, 1).first->second; !names_.insert(last_name_).second;) {
      last_name_ = base + std::to_string(++number);
    }
    const std::size_t dot = last_name_.rfind('.');
    return Json::object({{"type", kind},
                         {"name", last_name_.substr(dot + 1)},
                         {"namespace", last_name_.substr(0, dot == std::string::npos ? 0 : dot)}});
  }

  Json write_plain(const Schema& schema, const std::string& name, Place place) {
    const Type type = schema.type();
    if (type == Type::null) return write_anything();
    const bool is_enum = type == Type::string && schema.parameter(enum_parameter) &&
                         (options_.qualified_branches || place == Place::branch);
    const bool is_fixed = (type == Type::bytes || type == Type::decimal) && schema.parameter(fixed_size_parameter);
    if (type == Type::structure || is_enum || is_fixed) return write_named(schema, name);
    Json json = Json::object({{"type", scalar_name(type)}});
    if (type == Type::array) json = array_of(write(schema.element(), options_.names_from_path ? name : ""));
    if (type == Type::map && !has_string_keys(schema)) return write_entries(schema, name);
    if (type == Type::map) json.add("values", write(schema.value(), nested_name(name, "MapValue")));
    add_attributes(json, schema, schema.name());
    return json;
  }

  Json write_named(const Schema& schema, const std::string& name) {
    const bool is_record = schema.type() == Type::structure;
    // A type is defined once, whatever the docs and defaults of the fields that use it.
    const Schema identity = schema.with_optional(false).with_default({}).with_doc("");
    const bool is_shared = !is_record || name.empty();
    if (const auto known = defined_.find(identity); is_shared && known != defined_.end()) return known->second;
    std::string own_name = is_shared ? schema.name() : name;
    if (schema.type() == Type::string) own_name = *schema.parameter(enum_parameter);
    Json json = define(is_record                       ? "record"
                       : schema.type() == Type::string ? "enum"
                                                       : "fixed",
                       own_name.empty() ? default_record_name : own_name);
    if (is_shared) defined_.emplace(identity, last_name_.contains('.') ? last_name_ : "." + last_name_);
    if (is_record) {
      if (!schema.doc().empty()) json.add("doc", schema.doc());
      Json& fields = json.add("fields", Json::array());
      for (const Field& field : schema.fields())
        if (!is_untyped(field)) fields.push(write_field(field, nested_name(own_name, field.name)));
    } else if (schema.type() == Type::string) {
      Json& symbols = json.add("symbols", Json::array());
      for (const auto& [key, symbol] : schema.parameters()) {
        if (key.starts_with(enum_parameter) && key != enum_parameter) symbols.push(symbol);
      }
    } else {
      json.add("size", whole_number<int>(*schema.parameter(fixed_size_parameter)).value_or(-1));
    }
    add_attributes(json, schema, own_name);
    return json;
  }

  Json write_field(const Field& field, const std::string& name) {
    Json json = Json::object({{"name", valid(field.name)}});
    json.add("type", write(field.schema, name));
    if (!field.schema.doc().empty()) json.add("doc", field.schema.doc());
    if (!field.schema.default_value().is_null()) {
      json.add("default", default_json(field.schema.default_value(), field.schema));
    } else if (field.schema && field.schema.is_optional()) {
      json.add("default", nullptr);
    }
    return json;
  }

  Json write_entries(const Schema& map, const std::string& name) {
    const std::string& own_name = options_.names_from_path ? name : map.name();
    Json entry = define("record", own_name.empty() ? map_entry_name : own_name);
    const bool needs_mark = last_name_ != map_entry_name;
    Json& fields = entry.add("fields", Json::array());
    fields.push(write_field({"key", map.key()}, nested_name(name, "MapKey")));
    fields.push(write_field({"value", map.value()}, nested_name(name, "MapValue")));
    if (needs_mark) entry.add("connect.internal.type", "MapEntry");
    Json json = array_of(std::move(entry));
    add_attributes(json, map, own_name);
    return json;
  }

  Json write_anything() {
    if (names_.contains(std::string(anything_name))) return anything_name;
    Json json = define("record", anything_name);
    Json& fields = json.add("fields", Json::array());
    for (const char* type : {"boolean", "bytes", "double", "float", "int", "long", "string"}) {
      fields.push(nullable_field(type, type));
    }
    fields.push(nullable_field("array", array_of(anything_name)));
    fields.push(nullable_field("map", write_entries(Schema::map({}, {}), "")));
    return json;
  }

  void add_attributes(Json& json, const Schema& schema, std::string_view name) const {
    const Type type = schema.type();
    if (type == Type::decimal) {
      json.add("scale", schema.scale());
      json.add("precision", schema.precision() > 0 ? schema.precision() : std::max(default_precision, schema.scale()));
    }
    if (options_.connect_metadata) add_connect_attributes(json, schema, name);
    if (type == Type::int8 || type == Type::int16) json.add("connect.type", type_name(type));
    if (!logical_type(schema).empty()) json.add("logicalType", logical_type(schema));
  }

  void add_connect_attributes(Json& json, const Schema& schema, std::string_view name) const {
    const std::string_view logical = logical_name(schema.type());
    if (!schema.doc().empty()) json.add("connect.doc", schema.doc());
    if (schema.version() || !logical.empty()) json.add("connect.version", schema.version().value_or(1));
    Json parameters;
    if (schema.type() == Type::decimal) parameters.add("scale", std::to_string(schema.scale()));
    if (schema.precision() > 0) parameters.add(precision_parameter, std::to_string(schema.precision()));
    for (const auto& [key, value] : schema.parameters())
      if (key != avro_logical_type_parameter) parameters.add(key, value);
    if (parameters.size() > 0) json.add("connect.parameters", std::move(parameters));
    if (!schema.default_value().is_null()) json.add("connect.default", default_json(schema.default_value(), schema));
    if (!logical.empty() || !name.empty()) json.add("connect.name", logical.empty() ? name : logical);
  }

  Json default_json(const Value& given, const Schema& schema) const {
    const Value value = convert(given, schema, schema).value_or(given);
    const Type type = value.type();
    if (type == Type::null) return schema ? Json() : Json::object();
    if (type == Type::boolean) return value.as_bool();
    if (type == Type::string) return value.as_string();
    if (type == Type::bytes) return bytes_to_text(value.as_string());
    if (type == Type::decimal) return bytes_to_text(unscaled_bytes(value, schema));
    if (is_float(type) && !std::isfinite(value.as_double())) return double_text(value.as_double());
    return is_container(type) ? container_json(value, schema) : Json::number(serde::to_json(value));
  }

  static std::string unscaled_bytes(const Value& value, const Schema& schema) {
    std::string bytes = value.as_decimal().to_bytes();
    const std::size_t size =
        whole_number<std::uint16_t>(schema.parameter(fixed_size_parameter).value_or("")).value_or(0);
    if (bytes.size() < size) bytes.insert(0, size - bytes.size(), (bytes[0] & 0x80) != 0 ? '\xff' : '\0');
    return bytes;
  }

  Json container_json(const Value& value, const Schema& schema) const {
    const bool is_map = value.type() == Type::map;
    const bool is_struct = value.type() == Type::structure && value.size() == schema.fields().size();
    Json json = is_struct || (is_map && has_string_keys(schema)) ? Json::object() : Json::array();
    for (std::size_t i = 0; i < value.size(); ++i) {
      Json item =
          default_json(is_map ? value.value(i) : value[i], is_struct ? schema.fields()[i].schema : schema.value());
      if (is_union(schema) && !value[i].is_null()) return item;
      if (json.is_object()) {
        json.add(is_map ? std::string(value.key(i).as_string()) : valid(schema.fields()[i].name), std::move(item));
      } else {
        json.push(is_map ? Json::object({{"key", default_json(value.key(i), schema.key())}, {"value", item}}) : item);
      }
    }
    return json;
  }

  const TranslationOptions& options_;
  std::set<std::string> names_;
  std::map<std::string, int> numbers_;
  std::string last_name_;  // of the latest define()
  std::unordered_map<Schema, std::string, SchemaHash> defined_;
};

}  // namespace

Result<std::shared_ptr<const AvroSchema>> AvroSchema::from_model(const Schema& schema,
                                                                 const TranslationOptions& options) {
  if (schema.depth() > max_depth + 1 || schema.type_count() > max_schema_types) {
    return schema_error("the schema has more than " + std::to_string(max_schema_types) + " types or " +
                        std::to_string(max_depth) + " levels");
  }
  const bool uses_own_name = options.name.empty() && options.names_from_path;
  return parse(SchemaWriter(options).write(schema, uses_own_name ? schema.name() : options.name).dump());
}

}  // namespace highwater::serde::avro
