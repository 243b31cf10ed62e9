// The tags of Avro and JSON schemas, which are in the member confluent:tags.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "registry/operations/tags.h"

namespace highwater::registry {
namespace {

constexpr std::string_view tags_member = "confluent:tags";

void visit_object(Json& object, EntityType type, const std::string& path, const EntityVisitor& visit) {
  if (!object.is_object()) return;
  Tags before;
  for (const Json& tag : object[tags_member].items()) before.push_back(tag.text());
  Tags after = before;
  visit(type, std::span(&path, 1), after);
  if (after == before) return;
  Json list = Json::array();
  for (const std::string& tag : after) list.push(tag);
  if (after.empty()) {
    object.erase(tags_member);
  } else {
    object.set(tags_member, std::move(list));
  }
}

std::span<Json> items_of(Json& object, std::string_view key) {
  Json* list = object.find(key);
  return list == nullptr ? std::span<Json>() : list->items();
}

// Returns false if a path is too long.
bool walk_avro(Json& type, std::string name_space, const EntityVisitor& visit) {
  const auto walk = [&](Json& part) { return walk_avro(part, name_space, visit); };
  if (type.is_array()) return std::ranges::all_of(type.items(), walk);
  if (type["type"] != "record" && type["type"] != "error") {
    Json* item = type.find(type["type"] == "map" ? "values" : type["type"] == "array" ? "items" : "type");
    return item == nullptr || walk(*item);
  }
  if (type["namespace"].is_string()) name_space = type["namespace"].text();
  std::string name = type["name"].text();
  if (const std::size_t dot = name.rfind('.'); dot != std::string::npos) {
    name_space = name.substr(0, dot);
  } else if (!name_space.empty()) {
    name = name_space + "." + name;
  }
  if (name.size() > max_path_bytes) return false;
  visit_object(type, EntityType::record, name, visit);
  return std::ranges::all_of(items_of(type, "fields"), [&](Json& field) {
    visit_object(field, EntityType::field, name + "." + field["name"].text(), visit);
    return !field.contains("type") || walk(*field.find("type"));
  });
}

constexpr std::array<std::pair<std::string_view, std::string_view>, 3> combinations = {
    {{"allOf", "allof"}, {"anyOf", "anyof"}, {"oneOf", "oneof"}}};

std::string_view kind_of_type(std::string_view type) { return type == "integer" ? "number" : type; }

std::string_view kind_of(const Json& schema) {
  if (schema.is_bool()) return schema.text();
  if (schema.contains("$ref")) return "reference";
  if (schema["type"].is_array() || schema.contains("allOf") || schema.contains("anyOf") || schema.contains("oneOf"))
    return "combined";
  for (const std::string_view keyword : {"const", "enum", "not"})
    if (schema.contains(keyword)) return schema.contains("type") ? "combined" : keyword;
  if (schema.contains("type")) return kind_of_type(schema["type"].text());
  return schema.contains("properties") ? "object" : schema.contains("items") ? "array" : "empty";
}

// Confluent numbers the alternatives in this order, not as they are written (JsonSchemaComparator).
auto order_of(const Json& schema) {
  std::vector<std::string> names;
  for (const auto& property : schema["properties"].members()) names.push_back(property.key);
  std::ranges::sort(names);
  const auto text = [&](std::string_view key) {
    return schema.contains(key) ? std::optional(schema[key].text()) : std::nullopt;
  };
  return std::tuple(std::string(kind_of(schema)), text("title"), text("description"), text("default"), names.size(),
                    names, schema["required"].size());
}

// A path alternates between the kind of a schema and the part of it: object.items.array.object.price.
class JsonWalk {
 public:
  explicit JsonWalk(const EntityVisitor& visit) : visit_(visit) {}

  // Returns false if a path is too long.
  bool walk(Json& schema, const std::string& prefix) const {
    if (prefix.size() > max_path_bytes) return false;
    bool fits = true;
    for (const auto& [keyword, step] : combinations) {
      std::vector<std::pair<decltype(order_of(schema)), Json*>> parts;
      for (Json& part : items_of(schema, keyword)) parts.emplace_back(order_of(part), &part);
      std::ranges::sort(parts);  // the addresses keep the written order of equal parts
      for (std::size_t i = 0; i < parts.size(); ++i)
        fits = fits && walk(*parts[i].second, fmt::format("{}{}.{}.", prefix, step, i));
    }
    if (Json* negated = schema.find("not")) fits = fits && walk(*negated, prefix + "not.");
    if (Json* items = schema.find("items")) fits = fits && walk(*items, typed(schema, prefix, "array") + ".");
    if (!schema.contains("properties") && schema["type"] != "object" && !schema.contains("definitions") &&
        !schema.contains("$defs"))
      return fits;
    return fits && walk_object(schema, typed(schema, prefix, "object"));
  }

 private:
  // A list of types counts as anyOf.
  static std::string typed(const Json& schema, const std::string& prefix, std::string_view type) {
    if (!schema["type"].is_array()) return fmt::format("{}{}", prefix, type);
    const auto is_before = [&](const Json& other) { return kind_of_type(other.text()) < type; };
    return fmt::format("{}anyof.{}.{}", prefix, std::ranges::count_if(schema["type"].items(), is_before), type);
  }

  bool walk_object(Json& schema, const std::string& path) const {
    visit_object(schema, EntityType::record, path, visit_);
    for (const std::string_view keyword : {"properties", "definitions", "$defs"}) {
      Json* parts = schema.find(keyword);
      if (parts == nullptr) continue;
      const bool has_fields = keyword == "properties";
      for (auto& [name, part] : parts->members()) {
        const std::string inner =
            has_fields ? fmt::format("{}.{}", path, name) : fmt::format("{}.{}.{}", path, keyword, name);
        if (has_fields) visit_object(part, EntityType::field, inner, visit_);
        if (!walk(part, inner + ".")) return false;
      }
    }
    return true;
  }

  const EntityVisitor& visit_;
};

template <class Walk>
Outcome<std::string> visit_document(const std::string& text, const Walk& walk) {
  auto document = Json::parse(text, {.allow_comments = true});
  if (!document) return refuse(Code::invalid_schema, "Invalid schema: " + document.error().text);
  if (!walk(*document))
    return refuse(Code::too_large,
                  fmt::format("To use tags, field paths in the schema must be at most {} bytes long", max_path_bytes));
  return document->dump();
}

}  // namespace

Outcome<std::string> visit_avro_entities(const std::string& text, const EntityVisitor& visit) {
  return visit_document(text, [&](Json& root) { return walk_avro(root, "", visit); });
}

Outcome<std::string> visit_json_entities(const std::string& text, const EntityVisitor& visit) {
  return visit_document(text, [&](Json& root) { return JsonWalk(visit).walk(root, ""); });
}

}  // namespace highwater::registry
