#include "registry/compatibility/json_nodes.h"

#include <algorithm>
#include <set>
#include <utility>

namespace highwater::registry {
namespace {

using enum JsonNode::Kind;

constexpr std::string_view node_names[] = {"null",   "boolean",   "integer",  "number", "string", "array",
                                           "object", "any value", "no value", "enum",   "const",  "not",
                                           "if",     "allOf",     "anyOf",    "oneOf"};

// Without "type", these keywords imply one.
constexpr std::pair<std::string_view, JsonNode::Kind> implied_types[] = {{"minimum", number},
                                                                         {"maximum", number},
                                                                         {"exclusiveMinimum", number},
                                                                         {"exclusiveMaximum", number},
                                                                         {"multipleOf", number},
                                                                         {"minLength", string},
                                                                         {"maxLength", string},
                                                                         {"pattern", string},
                                                                         {"items", array},
                                                                         {"prefixItems", array},
                                                                         {"additionalItems", array},
                                                                         {"unevaluatedItems", array},
                                                                         {"minItems", array},
                                                                         {"maxItems", array},
                                                                         {"uniqueItems", array},
                                                                         {"contains", array},
                                                                         {"properties", object},
                                                                         {"required", object},
                                                                         {"additionalProperties", object},
                                                                         {"unevaluatedProperties", object},
                                                                         {"patternProperties", object},
                                                                         {"propertyNames", object},
                                                                         {"minProperties", object},
                                                                         {"maxProperties", object},
                                                                         {"dependencies", object},
                                                                         {"dependentRequired", object},
                                                                         {"dependentSchemas", object}};

std::string_view name_of_kind(JsonNode::Kind kind) { return node_names[std::to_underlying(kind)]; }

}  // namespace

std::string_view JsonNode::name() const { return name_of_kind(kind); }

const JsonNode* JsonNodes::add(JsonNode node) { return &nodes_.emplace_back(std::move(node)); }

const JsonNode& JsonNodes::of(const JsonSchema& owner, const Json& json, int depth) {
  if (const auto found = known_.find(&json); found != known_.end()) return *found->second;
  is_too_deep_ = is_too_deep_ || depth > max_comparison_depth;
  std::vector<const JsonNode*> parts;
  if (json.is_object() && !is_too_deep_) parts = constraints(owner, json, depth + 1);
  if (parts.empty()) parts = {add({json.as_bool() == false ? JsonNode::Kind::nothing : anything, &owner, &json})};
  return *(known_[&json] = parts.size() == 1 ? parts[0] : add({all_of, &owner, &json, parts, true}));
}

std::vector<const JsonNode*> JsonNodes::constraints(const JsonSchema& owner, const Json& json, int depth) {
  const Json* target = owner.referenced(json);
  if (target != nullptr && owner.draft() < serde::json_schema::Draft::v2019) return {&of(owner, *target, depth)};
  std::vector<const JsonNode*> found = types(owner, json);
  if (target != nullptr) found.push_back(&of(owner, *target, depth));
  for (const JsonNode::Kind kind : {enumeration, constant, negation, conditional, all_of, any_of, one_of}) {
    const Json* keyword = json.find(name_of_kind(kind));
    if (keyword == nullptr) continue;
    JsonNode node{kind, &owner, &json};
    std::set<std::string> distinct;
    for (const Json& part : keyword->items())
      if (node.is_combined() && distinct.insert(part.dump()).second) node.parts.push_back(&of(owner, part, depth));
    found.push_back(add(std::move(node)));
  }
  return found;
}

std::vector<const JsonNode*> JsonNodes::types(const JsonSchema& owner, const Json& json) {
  const Json& type = json["type"];
  std::vector<const JsonNode*> found;
  for (const JsonNode::Kind kind : {null, boolean, integer, number, string, array, object}) {
    const auto implies = [&](const auto& entry) { return entry.second == kind && json.contains(entry.first); };
    const auto names = [&](const Json& name) { return name.text() == name_of_kind(kind); };
    if (type.is_null() ? std::ranges::any_of(implied_types, implies)
                       : names(type) || std::ranges::any_of(type.items(), names))
      found.push_back(add({kind, &owner, &json}));
  }
  if (type.is_array()) return {add({any_of, &owner, &json, found})};
  return found;
}

}  // namespace highwater::registry
