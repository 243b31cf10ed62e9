#include <fmt/format.h>
#include <highwater/serde/decimal.h>

#include <algorithm>
#include <span>

#include "registry/compatibility/json_comparison.h"
#include "serde/json_schema/value_key.h"

namespace highwater::registry {
namespace {

using serde::json_schema::value_key;
using NodeKind = JsonNode::Kind;
using MemberIndex = std::map<std::string_view, const Json*>;

struct Bound {
  NodeKind kind;
  std::string_view keyword;
  std::string_view type;
};
constexpr Bound bounds[] = {{NodeKind::number, "minimum", "MINIMUM"},
                            {NodeKind::number, "maximum", "MAXIMUM"},
                            {NodeKind::number, "exclusiveMinimum", "EXCLUSIVE_MINIMUM"},
                            {NodeKind::number, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM"},
                            {NodeKind::string, "minLength", "MIN_LENGTH"},
                            {NodeKind::string, "maxLength", "MAX_LENGTH"},
                            {NodeKind::array, "minItems", "MIN_ITEMS"},
                            {NodeKind::array, "maxItems", "MAX_ITEMS"},
                            {NodeKind::array, "minContains", "MIN_CONTAINS"},
                            {NodeKind::array, "maxContains", "MAX_CONTAINS"},
                            {NodeKind::object, "minProperties", "MIN_PROPERTIES"},
                            {NodeKind::object, "maxProperties", "MAX_PROPERTIES"}};

std::optional<serde::Decimal> number_at(const JsonNode& node, std::string_view keyword) {
  // In draft 4, exclusiveMinimum is a flag on minimum.
  if (node[keyword].as_bool() == true) keyword = keyword.ends_with("Minimum") ? "minimum" : "maximum";
  if (keyword == "minContains" && node[keyword].is_null() && !node["contains"].is_null()) return serde::Decimal(1);
  return node[keyword].is_number() ? serde::Decimal::parse(node[keyword].text()) : std::nullopt;
}

std::string both_values(const JsonNode& writer, const JsonNode& reader, std::string_view keyword) {
  const auto text = [&](const JsonNode& node) {
    return node[keyword].is_null() ? "none" : node[keyword].text().substr(0, 200);
  };
  return fmt::format("the writer has {}, the reader {}", text(writer), text(reader));
}

MemberIndex index_members(const Json& json) {
  MemberIndex index;
  for (const auto& [key, value] : json.members()) index.emplace(key, &value);
  return index;
}

std::set<std::string_view> name_set(const Json& list) {
  std::set<std::string_view> names;
  for (const Json& name : list.items()) names.insert(name.text());
  return names;
}

std::span<const Json> allowed_values(const JsonNode& node) {
  return node.kind == NodeKind::constant ? std::span(&node["const"], 1) : node["enum"].items();
}

std::span<const Json> leading_items(const JsonNode& node) {
  return node[node["items"].is_array() ? "items" : "prefixItems"].items();
}

bool is_unset(const Json& schema) { return schema.is_null() || schema.as_bool() == true; }

// Draft 2020-12 gave "items" the meaning of "additionalItems".
std::string_view additional_items_keyword(const JsonNode& node) {
  const Json& items = node["items"];
  const bool is_flag = items.is_bool() && node.owner->draft() >= serde::json_schema::Draft::v2019;
  return is_flag || (node["prefixItems"].is_array() && !items.is_array()) ? "items" : "additionalItems";
}

bool has_schema_for_all_items(const JsonNode& node) {
  return (node["items"].is_object() || node["items"].is_bool()) && additional_items_keyword(node) != "items";
}

const Json& other_items(const JsonNode& node) {
  const Json& additional = node[additional_items_keyword(node)];
  return is_unset(additional) ? node["unevaluatedItems"] : additional;
}

const Json& other_properties(const JsonNode& node) {
  return node[is_unset(node["additionalProperties"]) ? "unevaluatedProperties" : "additionalProperties"];
}

bool has_default(const JsonSchema& owner, const Json& property) {
  const Json* target = owner.referenced(property);
  return property.contains("default") || (target != nullptr && target->contains("default"));
}

// By property, and by whether it is a list of names.
std::map<std::pair<std::string_view, bool>, const Json*> dependencies_in(const JsonNode& node) {
  std::map<std::pair<std::string_view, bool>, const Json*> all;
  for (const char* keyword : {"dependencies", "dependentRequired", "dependentSchemas"})
    for (const auto& [name, value] : node[keyword].members()) all[{name, value.is_array()}] = &value;
  return all;
}

}  // namespace

void JsonComparison::compare_bounds(const Node& writer, const Node& reader) {
  for (const Bound& bound : bounds) {
    if (bound.kind != (reader.kind == NodeKind::integer ? NodeKind::number : reader.kind)) continue;
    const auto written = number_at(writer, bound.keyword), read = number_at(reader, bound.keyword);
    const bool is_upper = bound.type.contains("MAX");
    if (!read || (written && (is_upper ? *written <= *read : *written >= *read))) continue;
    report(fmt::format("{}_{}", bound.type,
                       !written   ? "ADDED"
                       : is_upper ? "DECREASED"
                                  : "INCREASED"),
           bound.keyword, both_values(writer, reader, bound.keyword));
  }
}

void JsonComparison::compare_numbers(const Node& writer, const Node& reader) {
  compare_bounds(writer, reader);
  if (writer.kind == NodeKind::number && reader.kind == NodeKind::integer)
    report("TYPE_NARROWED", "", "the writer has number, the reader integer");
  const auto written = number_at(writer, "multipleOf"), read = number_at(reader, "multipleOf");
  if (!read || (written && written->remainder(*read) == serde::Decimal())) return;
  report(!written                                        ? "MULTIPLE_OF_ADDED"
         : read->remainder(*written) == serde::Decimal() ? "MULTIPLE_OF_EXPANDED"
                                                         : "MULTIPLE_OF_CHANGED",
         "multipleOf", both_values(writer, reader, "multipleOf"));
}

void JsonComparison::compare_strings(const Node& writer, const Node& reader) {
  compare_bounds(writer, reader);
  if (!reader["pattern"].is_null() && reader["pattern"] != writer["pattern"])
    report(writer["pattern"].is_null() ? "PATTERN_ADDED" : "PATTERN_CHANGED", "pattern",
           both_values(writer, reader, "pattern"));
}

void JsonComparison::compare_values(const Node& writer, const Node& reader) {
  std::set<std::string> written, read;
  for (const Json& value : allowed_values(reader))
    if (take_step()) read.insert(value_key(value));
  const Json* missing = nullptr;
  for (const Json& value : allowed_values(writer))
    if (take_step() && !read.contains(*written.insert(value_key(value)).first)) missing = &value;
  if (missing != nullptr)
    report(std::ranges::includes(written, read) ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED", reader.name(),
           "the reader lacks the value " + missing->dump().substr(0, 200));
}

void JsonComparison::compare_rest(const Node& writer, const Node& reader, const std::string& noun,
                                  std::string_view step) {
  // An unevaluated* keyword that is true differs from none; an additional* keyword does not.
  const bool is_additional = noun.starts_with("ADDITIONAL");
  const auto is_absent = [&](const Node& rest) { return is_additional ? is_unset(*rest.json) : rest.json->is_null(); };
  if (is_absent(reader) || writer.kind == NodeKind::nothing) return;
  const bool is_narrowed =
      is_absent(writer) || (!is_additional && writer.kind == NodeKind::anything && reader.kind != NodeKind::anything);
  if (!is_narrowed && reader.kind != NodeKind::nothing) return compare(writer, reader, step);
  if (policy_ == Policy::lenient && noun.ends_with("PROPERTIES")) return;
  report(noun + (reader.kind == NodeKind::nothing ? "_REMOVED" : "_NARROWED"), step,
         "the reader restricts additional properties or items that the writer allows");
}

void JsonComparison::compare_added(const Node& rest, const Node& added, const std::string& noun,
                                   std::string_view step) {
  if (fits(rest, added)) return;
  if (rest.kind != NodeKind::anything) {
    report(noun + "_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", step,
           "only the reader declares this property or item, and it rejects values that the writer allows there");
  } else if (noun == "ITEM") {
    report("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", step,
           "only the reader declares this item, and the writer allows any value there");
  } else if (policy_ == Policy::strict) {
    report(noun + "_ADDED_TO_OPEN_CONTENT_MODEL", step,
           "only the reader declares this property, and the writer allows any value there (compatibilityPolicy LENIENT "
           "accepts this)");
  }
}

void JsonComparison::compare_removed(const Node& removed, const Node& rest, const std::string& noun,
                                     std::string_view step) {
  if (fits(removed, rest)) return;
  if (rest.kind != NodeKind::nothing) {
    report(noun + "_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", step,
           "only the writer declares this property or item, and the reader rejects some of its values");
  } else if (policy_ == Policy::strict || noun == "ITEM") {
    report(noun + "_REMOVED_FROM_CLOSED_CONTENT_MODEL", step,
           "only the writer declares this property or item, and the reader allows no additional ones");
  }
}

void JsonComparison::compare_arrays(const Node& writer, const Node& reader) {
  compare_bounds(writer, reader);
  compare_keyword(writer, reader, "contains");
  if (reader["uniqueItems"].as_bool() == true && writer["uniqueItems"].as_bool() != true)
    report("UNIQUE_ITEMS_ADDED", "uniqueItems", "the reader requires unique items, but the writer allows duplicates");
  const auto written = leading_items(writer), read = leading_items(reader);
  const Node& written_rest = node(writer, other_items(writer));
  const Node& read_rest = node(reader, other_items(reader));
  for (std::size_t i = 0; i < std::max(written.size(), read.size()); ++i) {
    const std::string step = fmt::format("items/{}", i);
    if (i >= written.size()) {
      compare_added(written_rest, node(reader, read[i]), "ITEM", step);
    } else if (i >= read.size()) {
      compare_removed(node(writer, written[i]), read_rest, "ITEM", step);
    } else {
      compare(node(writer, written[i]), node(reader, read[i]), step);
    }
  }
  if (has_schema_for_all_items(reader) && has_schema_for_all_items(writer)) {
    compare_keyword(writer, reader, "items");
  } else if (has_schema_for_all_items(reader)) {
    report("SCHEMA_ADDED", "items",
           "the reader's 'items' applies one schema to all array items, but the writer's does not");
  }
  compare_rest(node(writer, writer[additional_items_keyword(writer)]),
               node(reader, reader[additional_items_keyword(reader)]), "ADDITIONAL_ITEMS",
               additional_items_keyword(reader));
  compare_rest(node(writer, writer["unevaluatedItems"]), node(reader, reader["unevaluatedItems"]), "UNEVALUATED_ITEMS",
               "unevaluatedItems");
}

void JsonComparison::compare_objects(const Node& writer, const Node& reader) {
  compare_bounds(writer, reader);
  compare_properties(writer, reader);
  compare_required(writer, reader);
  compare_dependencies(writer, reader);
  compare_keyword(writer, reader, "propertyNames");
  for (const auto& [keyword, noun] : {std::pair("additionalProperties", "ADDITIONAL_PROPERTIES"),
                                      {"unevaluatedProperties", "UNEVALUATED_PROPERTIES"}})
    compare_rest(node(writer, writer[keyword]), node(reader, reader[keyword]), noun, keyword);
}

const JsonNode& JsonComparison::undeclared_property(const Node& parent, std::string_view name) {
  for (const auto& [pattern, schema] : parent["patternProperties"].members())
    if (!take_step() || parent.owner->matches_pattern(pattern, name)) return node(parent, schema);
  // Confluent takes the patterns as the complete list of further names.
  if (parent["patternProperties"].size() > 0 && is_unset(other_properties(parent))) return nodes_.nothing();
  return node(parent, other_properties(parent));
}

void JsonComparison::compare_properties(const Node& writer, const Node& reader) {
  const auto required = name_set(reader["required"]);
  for (const std::string_view keyword : {"properties", "patternProperties"}) {
    const auto rest_of = [&](const Node& parent, std::string_view name) -> const Node& {
      return keyword == "properties" ? undeclared_property(parent, name) : node(parent, other_properties(parent));
    };
    MemberIndex added = index_members(reader[keyword]);
    for (const auto& [name, schema] : writer[keyword].members()) {
      const std::string step = fmt::format("{}/{}", keyword, name);
      if (const auto both = added.extract(name)) {
        compare(node(writer, schema), node(reader, *both.mapped()), step);
      } else {
        compare_removed(node(writer, schema), rest_of(reader, name), "PROPERTY", step);
      }
    }
    for (const auto& [name, schema] : added) {
      const Node& rest = rest_of(writer, name);
      const bool is_open = rest.kind == NodeKind::anything,
                 is_required = keyword == "properties" && required.contains(name);
      // compare_required() reports this one.
      if (is_open && is_required && !has_default(*reader.owner, *schema)) continue;
      compare_added(rest, node(reader, *schema),
                    !is_open      ? "PROPERTY"
                    : is_required ? "REQUIRED_PROPERTY_WITH_DEFAULT"
                                  : "OPTIONAL_PROPERTY",
                    fmt::format("{}/{}", keyword, name));
    }
  }
}

void JsonComparison::compare_required(const Node& writer, const Node& reader) {
  const auto present = name_set(writer["required"]);
  const MemberIndex written = index_members(writer["properties"]), read = index_members(reader["properties"]);
  for (const std::string_view name : name_set(reader["required"])) {
    const auto declared = read.find(name);
    // As in Confluent's registry, a name counts only if the reader declares the property.
    if (declared == read.end()) continue;
    const bool is_added = !written.contains(name);
    if (!take_step() || (present.contains(name) && !is_added)) continue;
    if (has_default(*reader.owner, *declared->second)) continue;
    const bool is_open = is_added && undeclared_property(writer, name).kind == NodeKind::anything;
    if (is_open && node(reader, *declared->second).kind == NodeKind::anything) continue;
    report(!is_added ? "REQUIRED_ATTRIBUTE_ADDED"
           : is_open ? "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
                     : "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL",
           fmt::format("properties/{}", name),
           is_added ? "the reader requires this property and has no default for it, but the writer does not declare it"
                    : "the reader requires this property and has no default for it, but the writer may omit it");
  }
}

void JsonComparison::compare_dependencies(const Node& writer, const Node& reader) {
  const auto written = dependencies_in(writer);
  for (const auto& [key, read] : dependencies_in(reader)) {
    const std::string step = fmt::format("dependencies/{}", key.first);
    const auto found = written.find(key);
    if (found == written.end()) {
      report(read->is_array() ? "DEPENDENCY_ARRAY_ADDED" : "DEPENDENCY_SCHEMA_ADDED", step,
             "only the reader has this dependency");
    } else if (!read->is_array()) {
      compare(node(writer, *found->second), node(reader, *read), step);
    } else if (const auto before = name_set(*found->second), after = name_set(*read);
               !std::ranges::includes(before, after)) {
      report(std::ranges::includes(after, before) ? "DEPENDENCY_ARRAY_EXTENDED" : "DEPENDENCY_ARRAY_CHANGED", step,
             "when this property is present, the reader requires other properties that the writer does not");
    }
  }
}

}  // namespace highwater::registry
