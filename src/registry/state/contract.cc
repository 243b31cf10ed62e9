#include "registry/state/contract.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace highwater::registry {
namespace {

constexpr std::string_view rule_lists[] = {"migrationRules", "domainRules", "encodingRules"};

bool is_scalar(const Json& value) { return value.is_string() || value.is_number() || value.is_bool(); }

bool is_list_of_names(const Json& value) {
  return value.is_null() || (value.is_array() && std::ranges::all_of(value.items(), is_scalar));
}

bool is_map_of(const Json& value, bool (*is_entry)(const Json&)) {
  return value.is_null() || (value.is_object() && std::ranges::all_of(value.members(), is_entry, &Json::Member::value));
}

Json sorted_names(const Json& first, const Json& second = {}) {
  std::set<std::string_view> names;
  for (const Json* list : {&first, &second})
    for (const Json& name : list->items()) names.insert(name.text());
  Json sorted = Json::array();
  for (const std::string_view name : names) sorted.push(name);
  return sorted;
}

// Lists become sorted sets, and scalars become strings.
Json sorted_map(const Json& base, const Json& over = {}) {
  std::map<std::string_view, const Json*> entries;
  for (const Json* map : {&base, &over})
    for (const auto& [key, value] : map->members()) entries[key] = &value;
  Json sorted = Json::object();
  for (const auto& [key, value] : entries)
    sorted.add(key, is_scalar(*value) ? Json(value->text()) : sorted_names(*value));
  return sorted;
}

void add_unless_empty(Json& object, std::string_view key, Json value) {
  if (value.size() > 0) object.add(key, std::move(value));
}

Outcome<Json> read_rule(const Json& given, std::string_view list) {
  const auto invalid = [&](std::string_view reason) {
    return refuse(Code::invalid_rule_set, fmt::format("Rule '{}' of {} {}", given["name"].text(), list, reason));
  };
  Json rule = Json::object();
  for (const char* key : {"name", "doc", "kind", "mode", "type", "expr", "onSuccess", "onFailure"}) {
    if (given[key].is_null()) continue;
    if (!given[key].is_string()) return invalid(fmt::format("must have a string in the field '{}'", key));
    rule.add(key, given[key]);
  }
  if (rule["name"].text().empty() || rule["type"].text().empty()) return invalid("needs a name and a type");
  const bool is_migration = list == rule_lists[0];
  if (!rule.contains("kind")) rule.add("kind", "TRANSFORM");
  if (!rule.contains("mode")) rule.add("mode", is_migration ? "UPGRADE" : "WRITEREAD");
  if (rule["kind"] != "TRANSFORM" && rule["kind"] != "CONDITION")
    return invalid("needs the kind TRANSFORM or CONDITION");
  const Json& mode = rule["mode"];
  if (is_migration && mode != "UPGRADE" && mode != "DOWNGRADE" && mode != "UPDOWN")
    return invalid("needs the mode UPGRADE, DOWNGRADE or UPDOWN");
  if (!is_migration && mode != "WRITE" && mode != "READ" && mode != "WRITEREAD")
    return invalid("needs the mode WRITE, READ or WRITEREAD");
  if (!is_list_of_names(given["tags"]) || !is_map_of(given["params"], is_scalar))
    return invalid("must have a list of strings in 'tags' and a map of strings in 'params'");
  add_unless_empty(rule, "tags", sorted_names(given["tags"]));
  add_unless_empty(rule, "params", sorted_map(given["params"]));
  rule.add("disabled", given["disabled"].text() == "true");
  std::ranges::sort(rule.members(), {}, &Json::Member::key);
  return rule;
}

}  // namespace

Outcome<Json> read_metadata(const Json& given) {
  if (given.is_null()) return Json();
  if (!given.is_object() || !is_map_of(given["tags"], is_list_of_names) || !is_map_of(given["properties"], is_scalar) ||
      !is_list_of_names(given["sensitive"]))
    return refuse(Code::invalid_schema,
                  R"(Metadata must have the form {"tags":{"PATH":["TAG"]},"properties":{"KEY":"VALUE"},)"
                  R"("sensitive":["KEY"]})");
  return merge_metadata(Json::object(), given);
}

Json merge_metadata(const Json& base, const Json& over) {
  if (base.is_null() && over.is_null()) return {};
  Json merged = Json::object();
  for (const char* key : {"tags", "properties"}) add_unless_empty(merged, key, sorted_map(base[key], over[key]));
  add_unless_empty(merged, "sensitive", sorted_names(base["sensitive"], over["sensitive"]));
  return merged;
}

Outcome<Json> read_rule_set(const Json& given) {
  if (given.is_null()) return Json();
  if (!given.is_object()) return refuse(Code::invalid_rule_set, "A rule set must be an object");
  Json rule_set = Json::object();
  for (const std::string_view list : rule_lists) {
    if (!given[list].is_null() && !given[list].is_array())
      return refuse(Code::invalid_rule_set, fmt::format("{} must be a list", list));
    Json rules = Json::array();
    std::set<std::string_view> names;
    for (const Json& item : given[list].items()) {
      auto rule = read_rule(item, list);
      if (!rule) return rule;
      if (!names.insert(item["name"].text()).second)
        return refuse(Code::invalid_rule_set, fmt::format("Found rule with duplicate name '{}'", item["name"].text()));
      rules.push(std::move(*rule));
    }
    add_unless_empty(rule_set, list, std::move(rules));
  }
  if (given["enableAt"].is_string()) rule_set.add("enableAt", given["enableAt"]);
  return rule_set;
}

Json merge_rule_sets(const Json& base, const Json& over) {
  if (base.is_null() || over.is_null()) return base.is_null() ? over : base;
  Json merged = Json::object();
  for (const std::string_view list : rule_lists) {
    std::set<std::string_view> replaced;
    for (const Json& rule : over[list].items()) replaced.insert(rule["name"].text());
    Json rules = Json::array();
    for (const Json& rule : base[list].items())
      if (!replaced.contains(rule["name"].text())) rules.push(rule);
    for (const Json& rule : over[list].items()) rules.push(rule);
    add_unless_empty(merged, list, std::move(rules));
  }
  const Json& enable_at = (over.contains("enableAt") ? over : base)["enableAt"];
  if (!enable_at.is_null()) merged.add("enableAt", enable_at);
  return merged;
}

Json without_rules(const Json& rule_set, const Json& names) {
  std::set<std::string_view> removed;
  for (const Json& name : names.items()) removed.insert(name.text());
  Json rest = rule_set;
  for (const std::string_view list : rule_lists) {
    Json rules = Json::array();
    for (const Json& rule : rule_set[list].items())
      if (!removed.contains(rule["name"].text())) rules.push(rule);
    if (rules.size() == 0) rest.erase(list);
    if (rules.size() > 0) rest.set(list, std::move(rules));
  }
  return rest;
}

}  // namespace highwater::registry
