#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/protocol/api/listed_topics.h"
#include "sql/functions/registry.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/statements.h"

namespace highwater::sql {
namespace {

struct TopicUse {
  std::set<std::string> groups;
  std::set<std::string> members;
};

SqlResult<std::map<std::string, TopicUse>> find_consumers(kafka::Admin& admin) {
  const auto groups = admin.list_groups();
  if (!groups) return cluster_error("Cannot list the groups", groups.error());
  std::map<std::string, TopicUse> uses;
  for (const kafka::GroupName& name : *groups) {
    const kafka::GroupFacts group = admin.describe_group(name.id).value_or(kafka::GroupFacts());
    for (const kafka::MemberFacts& member : group.members) {
      for (const kafka::Partition& partition : member.partitions) {
        uses[partition.topic].groups.insert(name.id);
        uses[partition.topic].members.insert(member.id);
      }
    }
  }
  return uses;
}

std::string_view type_of(const FunctionEntry& entry) {
  return entry.category == "AGGREGATE" || entry.category == "TABLE" ? entry.category : "SCALAR";
}

Json describe_overload(std::string_view signature) {
  Json arguments = Json::array();
  for (const std::string_view pattern : parameter_patterns(signature)) {
    arguments.push(
        Json::object({{"name", ""}, {"type", pattern}, {"description", ""}, {"isVariadic", pattern.contains("...")}}));
  }
  return Json::object(
      {{"arguments", arguments}, {"returnType", result_pattern(signature)}, {"description", signature}});
}

Json describe_defined(const DefinedFunction& function, const std::string& owner, const Statement& statement) {
  Json arguments = Json::array();
  for (const auto& [name, type] : function.parameters)
    arguments.push(Json::object({{"name", name}, {"type", type.text()}, {"description", ""}, {"isVariadic", false}}));
  const Json overload = Json::object(
      {{"arguments", arguments}, {"returnType", function.result.text()}, {"description", function.signature()}});
  return entity("describe_function", statement,
                {{"name", function.name},
                 {"description", function.statement},
                 {"author", owner},
                 {"version", ""},
                 {"path", "sql"},
                 {"functions", Json::array({overload})},
                 {"type", "SCALAR"}});
}

}  // namespace

SqlResult<Json> show_sources(Session& session, const Statement& statement) {
  if (statement.extended) return describe_sources(session, statement);
  HW_ASSIGN(const std::vector<SourcePtr> sources, session.rights().visible_sources());
  Json list = Json::array();
  for (const SourcePtr& source : sources) {
    if (source->kind != statement.source_kind) continue;
    list.push(Json::object({{"type", to_sql(source->kind)},
                            {"name", source->name},
                            {"topic", source->topic},
                            {"keyFormat", format_name(source->key_format.kind)},
                            {"valueFormat", format_name(source->value_format.kind)},
                            {"isWindowed", source->window.has_value()}}));
  }
  const char* name = statement.source_kind == SourceKind::table ? "tables" : "streams";
  return list_entity(name, statement, name, std::move(list));
}

SqlResult<Json> show_topics(Session& session, const Statement& statement) {
  kafka::Admin& admin = session.clients->admin();
  auto names = admin.list_topics();
  if (!names) return cluster_error("Cannot list the topics", names.error());
  std::ranges::sort(*names);
  std::map<std::string, TopicUse> uses;
  if (statement.extended) {
    HW_ASSIGN(uses, find_consumers(admin));
  }
  Json list = Json::array();
  for (const std::string& name : *names) {
    if (!statement.all && api::is_hidden_in_listings(name)) continue;
    const auto facts = admin.describe_topic(name);
    if (!facts && is_unknown_topic(facts.error())) continue;
    if (!facts) return cluster_error("Cannot describe topic " + name, facts.error());
    Json& topic = list.push(Json::object({{"name", name}}));
    Json& replicas = topic.add("replicaInfo", Json::array());
    for (const kafka::PartitionFacts& partition : facts->partitions) replicas.push(partition.replicas.size());
    if (!statement.extended) continue;
    topic.add("consumerCount", uses[name].members.size());
    topic.add("consumerGroupCount", uses[name].groups.size());
  }
  return list_entity(statement.extended ? "kafka_topics_extended" : "kafka_topics", statement, "topics",
                     std::move(list));
}

SqlResult<Json> show_functions(Session& session, const Statement& statement) {
  Json list = Json::array();
  for (const auto& [name, entry] : all_functions())
    list.push(Json::object({{"name", name}, {"type", type_of(entry)}, {"category", entry.category}}));
  HW_ASSIGN(const DefinedFunctions defined, session.visible_functions());
  for (const auto& [name, function] : defined)
    HW_TRY(session.append(list, Json::object({{"name", name}, {"type", "SCALAR"}, {"category", "USER-DEFINED"}})));
  return list_entity("function_names", statement, "functions", std::move(list));
}

SqlResult<Json> describe_function(Session& session, const Statement& statement) {
  const DefinedFunctions& defined = session.engine().catalog().functions;
  if (const auto found = defined.find(upper_case(statement.name)); found != defined.end()) {
    const std::string owner = session.engine().function_owner(found->first);
    HW_TRY(session.require_control(owner));
    return describe_defined(*found->second, owner, statement);
  }
  HW_ASSIGN(const FunctionEntry* entry, find_function(statement.name, statement.position));
  Json overloads = Json::array();
  for (const Overload& overload : entry->overloads) overloads.push(describe_overload(overload.signature));
  return entity("describe_function", statement,
                {{"name", statement.name},
                 {"description", ""},
                 {"author", "Highwater"},
                 {"version", HIGHWATER_VERSION},
                 {"path", "internal"},
                 {"functions", overloads},
                 {"type", type_of(*entry)}});
}

SqlResult<Json> show_properties(Session& session, const Statement& statement) {
  const ServerSettings& settings = session.backend.settings;
  Properties values = session.properties();
  values.insert(settings.query_defaults.begin(), settings.query_defaults.end());
  Json list =
      Json::array({Json::object({{"name", "ksql.service.id"}, {"scope", "KSQL"}, {"value", settings.service_id}})});
  Json overwritten = Json::array();
  Json defaults = Json::array();
  std::vector<PropertyRule> rules(property_rules().begin(), property_rules().end());
  for (const auto& [name, value] : values)
    if (std::ranges::count(rules, name, &PropertyRule::name) == 0) rules.push_back({.name = name});
  for (const PropertyRule& rule : rules) {
    const std::string value = property_or(values, rule.name, rule.fallback);
    list.push(
        Json::object({{"name", rule.full_name()}, {"scope", "KSQL"}, {"value", value.empty() ? Json() : Json(value)}}));
    if (session.overrides.contains(rule.name)) overwritten.push(rule.full_name());
    if (!values.contains(rule.name)) defaults.push(rule.full_name());
  }
  return entity("properties", statement,
                {{"properties", list}, {"overwrittenProperties", overwritten}, {"defaultProperties", defaults}});
}

SqlResult<Json> show_variables(Session& session, const Statement& statement) {
  Json list = Json::array();
  for (const auto& [name, value] : session.variables) list.push(Json::object({{"name", name}, {"value", value}}));
  return list_entity("variables", statement, "variables", std::move(list));
}

}  // namespace highwater::sql
