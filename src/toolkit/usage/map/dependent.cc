#include "toolkit/usage/map/dependent.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace highwater::usage {
namespace {

constexpr std::array<std::string_view, 11> kind_names = {"service",       "connector", "mirror",         "query",
                                                         "stream",        "table",     "consumer group", "share group",
                                                         "streams group", "schema",    "producer"};
constexpr std::array<std::string_view, 3> role_names = {"writes", "reads", "needs"};
constexpr std::array<std::string_view, 3> service_names = {"connect", "sql", "registry"};

template <class Enum>
std::optional<Enum> find_by_name(std::span<const std::string_view> names, std::string_view name) {
  const auto found = std::ranges::find(names, name);
  return found == names.end() ? std::nullopt : std::optional(static_cast<Enum>(found - names.begin()));
}

void add_unless_empty(Json& object, std::string_view key, const std::string& text) {
  if (!text.empty()) object.add(key, text);
}

void add_trouble(Json& object, std::string_view key, const std::optional<Trouble>& trouble) {
  if (trouble)
    object.add(key,
               Json::object({{"kind", trouble->condition}, {"cause", trouble->reason}, {"remedy", trouble->remedy}}));
}

// A kind or role of a later release still keeps its topics.
Dependent parse_dependent(const Json& json) {
  Dependent dependent{.kind = find_by_name<Kind>(kind_names, json["kind"].text()).value_or(Kind::service),
                      .name = json["name"].text(),
                      .is_hidden = json["hidden"].as_bool().value_or(false),
                      .owner = json["owner"].text(),
                      .state = json["state"].text(),
                      .group = json["group"].text(),
                      .source_cluster_id = json["source_cluster_id"].text()};
  dependent.trouble = parse_trouble(json["problem"]);
  dependent.warning = parse_trouble(json["warning"]);
  for (const Json& use : json["topics"].items())
    dependent.topics.insert({use["topic"].text(),
                             find_by_name<Role>(role_names, use["role"].text()).value_or(Role::needs),
                             use["purpose"].text()});
  return dependent;
}

}  // namespace

std::string_view name_of(Kind kind) { return kind_names.at(std::to_underlying(kind)); }
std::string_view name_of(Role role) { return role_names.at(std::to_underlying(role)); }
std::string_view name_of(Service service) { return service_names.at(std::to_underlying(service)); }

std::string_view title_of(Service service) {
  if (service == Service::connect) return "Connect";
  return service == Service::sql ? "SQL" : "Schema Registry";
}

std::string label_of(const Dependent& dependent) {
  if (dependent.is_hidden) return fmt::format("a {} that you may not see", name_of(dependent.kind));
  if (dependent.kind == Kind::producer && dependent.name.empty()) return "a producer";
  if (dependent.kind == Kind::service) return dependent.name;
  return fmt::format("{} {}", name_of(dependent.kind), dependent.name);
}

std::optional<Trouble> parse_trouble(const Json& problem) {
  if (!problem.is_object()) return std::nullopt;
  return Trouble{problem["kind"].text(), problem["cause"].text(), problem["remedy"].text()};
}

Json to_json(const Dependent& dependent) {
  Json json = Json::object({{"kind", name_of(dependent.kind)}});
  if (dependent.is_hidden) json.add("hidden", true);
  add_unless_empty(json, "name", dependent.name);
  add_unless_empty(json, "owner", dependent.owner);
  add_unless_empty(json, "state", dependent.state);
  add_unless_empty(json, "group", dependent.group);
  add_unless_empty(json, "source_cluster_id", dependent.source_cluster_id);
  add_trouble(json, "problem", dependent.trouble);
  add_trouble(json, "warning", dependent.warning);
  Json& topics = json.add("topics", Json::array());
  for (const TopicRole& use : dependent.topics)
    add_unless_empty(topics.push(Json::object({{"topic", use.topic}, {"role", name_of(use.role)}})), "purpose",
                     use.purpose);
  return json;
}

Json to_json(const Report& report) {
  Json json = Json::object({{"service", name_of(report.service)}});
  add_unless_empty(json, "cluster_id", report.cluster_id);
  add_unless_empty(json, "group", report.group);
  add_unless_empty(json, "state_topic", report.state_topic);
  Json& sources = json.add("mirrored_clusters", Json::array());
  for (const std::string& id : report.mirrored_clusters) sources.push(id);
  Json& dependents = json.add("dependents", Json::array());
  for (const Dependent& dependent : report.dependents) dependents.push(to_json(dependent));
  return json;
}

Result<Report> parse_report(const Json& json) {
  const auto service = find_by_name<Service>(service_names, json["service"].text());
  if (!service || !json["dependents"].is_array()) return failure("its response is not a topic usage report");
  Report report{*service, json["group"].text(), json["state_topic"].text(), json["cluster_id"].text()};
  for (const Json& dependent : json["dependents"].items()) report.dependents.push_back(parse_dependent(dependent));
  for (const Json& id : json["mirrored_clusters"].items()) report.mirrored_clusters.insert(id.text());
  return report;
}

std::vector<std::string> topics_of(const std::vector<Dependent>& dependents) {
  std::set<std::string_view> topics;
  for (const Dependent& dependent : dependents)
    for (const TopicRole& use : dependent.topics) topics.insert(use.topic);
  return {topics.begin(), topics.end()};
}

void restrict_to(const std::set<std::string>& describable, std::vector<Dependent>& dependents) {
  std::vector<Dependent> kept;
  // One entry for each topic, so that the caller cannot tell which topics belong together, or count the objects.
  std::set<std::pair<Kind, std::pair<TopicRole, std::string>>> hidden;
  for (Dependent& dependent : dependents) {
    std::erase_if(dependent.topics, [&](const TopicRole& use) { return !describable.contains(use.topic); });
    if (!dependent.is_hidden) {
      kept.push_back(std::move(dependent));
      continue;
    }
    for (const TopicRole& use : dependent.topics) hidden.insert({dependent.kind, {use, dependent.source_cluster_id}});
  }
  for (const auto& [kind, use] : hidden)
    kept.push_back({.kind = kind, .is_hidden = true, .topics = {use.first}, .source_cluster_id = use.second});
  dependents = std::move(kept);
}

void keep_dependents_of(std::string_view topic, std::vector<Dependent>& dependents) {
  std::erase_if(dependents, [&](const Dependent& dependent) {
    return std::ranges::count(dependent.topics, topic, &TopicRole::topic) == 0;
  });
}

}  // namespace highwater::usage
