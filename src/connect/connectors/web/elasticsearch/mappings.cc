#include "connect/connectors/web/elasticsearch/mappings.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"

namespace highwater::connect::elasticsearch {
namespace {

const char* scalar_mapping(Type type) {
  switch (type) {
    case Type::boolean:
      return "boolean";
    case Type::int8:
      return "byte";
    case Type::int16:
      return "short";
    case Type::int32:
      return "integer";
    case Type::int64:
      return "long";
    case Type::date:
    case Type::time:
    case Type::timestamp:
      return "date";
    case Type::float32:
      return "float";
    case Type::float64:
    case Type::decimal:
      return "double";
    case Type::bytes:
      return "binary";
    case Type::null:
    case Type::string:
    case Type::array:
    case Type::map:
    case Type::structure:
      break;
  }
  return "object";
}

Json text_mapping() {
  const Json keyword = Json::object({{"type", "keyword"}, {"ignore_above", 256}});
  return Json::object({{"type", "text"}, {"fields", Json::object({{"keyword", keyword}})}});
}

// A condition of a dynamic template is absent, a string, or a list of alternatives.
bool may_hold(const Json& condition, const auto& holds) {
  if (condition.is_string()) return holds(condition.text());
  return condition.size() == 0 || std::ranges::any_of(condition.items(), holds, &Json::text);
}

// Whether the server may detect this type in a value that the sink writes for such a field.
bool may_be_detected(std::string_view detected, const Json& wanted) {
  const std::string& type = wanted["type"].text();
  if (detected == "*" || detected == type) return true;
  if (detected == "object") return is_object_mapping(wanted);
  if (detected == "long") return type == "double" || type == "date";
  return detected == "string" && (type == "text" || type == "binary");
}

// Only the text before the first wildcard and after the last is compared.
bool may_match(std::string_view pattern, std::string_view name) {
  if (!pattern.contains('*')) return pattern == name;
  return name.starts_with(pattern.substr(0, pattern.find('*'))) &&
         name.ends_with(pattern.substr(pattern.rfind('*') + 1));
}

class MissingFields {
 public:
  explicit MissingFields(const Json& root) : root_(root) {}

  // Where a field is. `is_dynamic` is inherited from the enclosing objects.
  struct Place {
    std::string path;
    bool is_dynamic = true;
  };

  Json of_object(const Json& stored, const Json& wanted, const Place& place) const {
    Json properties = Json::object();
    for (const auto& [name, field] : wanted["properties"].members())
      if (Json missing = of_member(stored, name, field, place); !missing.is_null())
        properties.add(name, std::move(missing));
    if (properties.members().empty()) return {};
    Json object = Json::object({{"properties", properties}});
    if (stored.contains("type")) object.add("type", stored["type"]);
    return object;
  }

 private:
  Json of_member(const Json& parent, std::string_view name, const Json& wanted, Place place) const {
    if (!is_object_mapping(parent) || parent["enabled"] == false) return {};
    if (parent.contains("dynamic")) place.is_dynamic = parent["dynamic"].text() == "true";
    const std::string_view first = parent["properties"].contains(name) ? name : name.substr(0, name.find('.'));
    const Json& stored = parent["properties"][first];
    place.path.append(place.path.empty() ? "" : ".").append(first);
    if (first != name) return of_member(stored, name.substr(first.size() + 1), wanted, place);
    if (stored.is_null() && (!place.is_dynamic || has_rule(place.path, name, wanted))) return {};
    if (wanted.contains("properties")) return of_object(stored, wanted, place);
    return stored.is_null() ? wanted : Json();
  }

  bool has_rule(const std::string& path, std::string_view name, const Json& wanted) const {
    const bool detects =
        root_["date_detection"] == true || root_["numeric_detection"] == true || root_.contains("dynamic_date_formats");
    if (root_["runtime"].contains(path) || (detects && wanted["type"].text() == "text")) return true;
    return std::ranges::any_of(root_["dynamic_templates"].items(), [&](const Json& named) {
      const Json& rule = item_in(named);
      const auto has_type = [&](const std::string& type) { return may_be_detected(type, wanted); };
      const auto has_name = [&](const std::string& pattern) { return may_match(pattern, name); };
      const auto has_path = [&](const std::string& pattern) { return may_match(pattern, path); };
      return may_hold(rule["match_mapping_type"], has_type) &&
             (rule["match_pattern"].text() == "regex" ||
              (may_hold(rule["match"], has_name) && may_hold(rule["path_match"], has_path)));
    });
  }

  const Json& root_;
};

enum class FieldKind : std::uint8_t { other, number, date, text, boolean, binary };

FieldKind kind_of(const Json& mapping) {
  const std::string& type = mapping["type"].text();
  if (number_column(type)) return FieldKind::number;
  if (type == "date" || type == "date_nanos") return FieldKind::date;
  if (type.ends_with("text") || type == "keyword" || type == "wildcard") return FieldKind::text;
  if (type == "boolean") return FieldKind::boolean;
  return type == "binary" ? FieldKind::binary : FieldKind::other;
}

FieldKind kind_of(const Schema& column) { return kind_of(mapping_of(column, {}, NumberWidth::widest)); }

// A text field takes every scalar. Numbers and dates need their own type, which then has to ignore the old values.
Json common_mapping(const Json& stored, const Json& wanted) {
  const FieldKind kind = kind_of(wanted);
  if (kind != FieldKind::number && kind != FieldKind::date) return text_mapping();
  const auto column = kind == FieldKind::number ? number_column(stored["type"].text()) : std::nullopt;
  Json field = column == cdc::NumberColumn::fractions ? Json::object({{"type", "double"}}) : wanted;
  if (!column || stored["ignore_malformed"] == true) field.set("ignore_malformed", true);
  return field;
}

}  // namespace

Json mapping_of(const Schema& schema, const DocumentOptions& options, NumberWidth width) {
  if (schema.type() == Type::array) return mapping_of(schema.element(), options, width);
  if (point_in_time_of(schema)) return Json::object({{"type", "date"}});
  if (cdc::is_variable_decimal(schema)) return Json::object({{"type", "double"}});
  if (schema.type() == Type::string) return text_mapping();
  if (width == NumberWidth::widest && serde::is_integer(schema.type())) return Json::object({{"type", "long"}});
  // Otherwise NaN or an infinity would refuse its whole document.
  if (width == NumberWidth::widest && serde::is_float(schema.type()))
    return Json::object({{"type", "double"}, {"ignore_malformed", true}});
  Json properties = Json::object();
  if (schema.type() == Type::map && !map_is_object(schema, options)) {
    properties.add("key", mapping_of(schema.key(), options, width));
    properties.add("value", mapping_of(schema.value(), options, width));
  } else if (schema.type() == Type::structure) {
    for (const serde::Field& field : schema.fields())
      if (field.schema) properties.add(field.name, mapping_of(field.schema, options, width));
  } else {
    return Json::object({{"type", scalar_mapping(schema.type())}});
  }
  return Json::object({{"properties", properties}});
}

// The server takes a name with dots for nested objects.
const Json& property_in(const Json& mapping, std::string_view name) {
  const std::size_t dot = name.find('.');
  if (dot == std::string_view::npos || mapping["properties"].contains(name)) return mapping["properties"][name];
  return property_in(mapping["properties"][name.substr(0, dot)], name.substr(dot + 1));
}

bool is_object_mapping(const Json& mapping) {
  const std::string& type = mapping["type"].text();
  return type.empty() || type == "object" || type == "nested";
}

std::optional<cdc::NumberColumn> number_column(std::string_view type) {
  if (type == "byte" || type == "short" || type == "integer" || type.ends_with("long"))
    return cdc::NumberColumn::integers;
  if (type == "double" || type.ends_with("float")) return cdc::NumberColumn::fractions;
  return std::nullopt;
}

Json missing_mapping(const Json& stored, const Json& wanted) {
  return MissingFields(stored).of_object(stored, wanted, {});
}

bool is_other_kind(const Json& stored, const Schema& column) {
  const FieldKind field = kind_of(stored), wanted = kind_of(column);
  if (field == wanted || field == FieldKind::other || wanted == FieldKind::other) return false;
  return field != FieldKind::text || wanted == FieldKind::number || wanted == FieldKind::date;
}

bool has_changed_kind(const Json& stored, const Schema& earlier, const Schema& column) {
  if (earlier.type() == Type::array && column.type() == Type::array)
    return has_changed_kind(stored, earlier.element(), column.element());
  if (kind_of(earlier) != kind_of(column)) return kind_of(earlier) != FieldKind::other;
  // A field of numbers has each type of time in its own unit.
  return kind_of(column) == FieldKind::date && kind_of(stored) == FieldKind::number &&
         (earlier.type() != column.type() || earlier.name() != column.name());
}

std::optional<std::int64_t> changed_at(const Json& stored) {
  return whole_number<std::int64_t>(stored["meta"]["widened"].text());
}

Json rebuilt_index(const Json& stored, const Json& wanted, std::span<const std::string> changed, std::int64_t time_ms) {
  Json properties = Json::object();
  for (const std::string& name : changed) {
    Json field = common_mapping(property_in(stored, name), property_in(wanted, name));
    field.add("meta", Json::object({{"widened", std::to_string(time_ms)}}));
    properties.add(name, std::move(field));
  }
  for (const auto& [name, field] : stored["properties"].members())
    if (field["meta"].contains("widened") && !properties.contains(name)) properties.add(name, field);
  return Json::object({{"mappings", Json::object({{"properties", properties}})}});
}

}  // namespace highwater::connect::elasticsearch
