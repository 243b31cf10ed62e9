// SQL's streams, tables, queries, types and functions. The server compares them (docs/dev/formats/sql-definitions.md).
#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "common/http/url.h"

namespace highwater::declared {
namespace {

constexpr const char* definitions_path = "/highwater/definitions";
constexpr const char* sql_owner_property = "highwater.owner";

Result<Json> ask_sql(const Service& sql, std::string_view method, const std::string& target, const Json& body = {}) {
  HW_ASSIGN(std::optional<Json> found, sql.find(method, target, body));
  if (found) return std::move(*found);
  return failure(Failure::Cause::not_found,
                 fmt::format("{} lists no definitions of streams, tables and queries: the server is not a SQL server, "
                             "runs with --queries-file, or must be upgraded.",
                             sql.endpoint.url));
}

std::string definition_label(const Json& definition) {
  const std::string& name = definition["name"].text();
  if (definition["kind"].text() != "query") return definition["kind"].text() + " " + name;
  return fmt::format("query {}into {}", name.empty() ? "" : name + " ", definition["target"].text());
}

// `located` has the members script and line.
Place place_in_script(const State& wanted, const Json& located) {
  const auto index = static_cast<std::size_t>(located["script"].as_int().value_or(0));
  if (index >= wanted.sql.size()) return {};
  const Script& script = wanted.sql[index];
  const std::string& line = located["line"].text();
  return script.file.empty() ? fmt::format("{} (line {} of its SQL)", script.place, line)
                             : fmt::format("{}, line {}", script.file, line);
}

std::string set_statement(const Json::Member& property) {
  std::string value;
  for (const char letter : property.value.text()) value.append(letter == '\'' ? 2 : 1, letter);
  return fmt::format("SET '{}' = '{}';", property.key, value);
}

class SqlPlanner {
 public:
  SqlPlanner(Planner& planner, const Service& sql) : planner_(planner), sql_(sql) {}

  Result<void> run() {
    HW_ASSIGN(const Json planned, ask_sql(sql_, "POST", std::string(definitions_path) + "/plan", request()));
    if (const Json& error = planned["error"]; !error.is_null()) {
      planner_.findings.error(place_in_script(planner_.wanted, error), error["message"].text());
      return {};
    }
    login_ = planned["hasOwners"] == Json(true) ? Login::required : Login::none;
    HW_ASSIGN(const Json queries, sql_.call("GET", "/highwater/owners"));
    for (const Json& query : queries.items()) queries_[query["id"].text()] = query;
    for (const Json& definition : planned["definitions"].items()) plan_definition(definition);
    return planner_.prunes("sql") ? plan_removals() : Result<void>();
  }

 private:
  Json request() const {
    Json body = Json::object({{"prunes", planner_.prunes("sql")}});
    Json& scripts = body.add("scripts", Json::array());
    for (const Script& script : planner_.wanted.sql) scripts.push(script.text);
    // An owner's rights can be checked only if this plan adds none.
    if (std::ranges::none_of(planner_.changes, [](const Change& change) { return change.acl.has_value(); })) {
      Json& owners = body.add("owners", Json::array());
      for (const Script& script : planner_.wanted.sql)
        owners.push(script.owner.empty() ? planner_.wanted.owner.text : script.owner);
    }
    Json& topics = body.add("topics", Json::object());
    for (const auto& [name, partitions] : planner_.effects.new_partitions) topics.add(name, partitions);
    Json& subjects = body.add("subjects", Json::array());
    for (const std::string& subject : planner_.effects.new_schemas) subjects.push(subject);
    return body;
  }

  std::string owner_of(const Json& definition) {
    const auto script = static_cast<std::size_t>(definition["script"].as_int().value_or(0));
    std::string own = definition["properties"][sql_owner_property].text();
    if (own.empty() && script < planner_.wanted.sql.size()) own = planner_.wanted.sql[script].owner;
    return planner_.owner_for(own, login_);
  }

  // A source may be declared on another team's topic, but must neither create it nor write it.
  void check_topic(const Json& definition, const Place& place) {
    const Scope& scope = planner_.wanted.scope;
    const std::string& topic = definition["topic"].text();
    const std::string& action = definition["action"].text();
    if (topic.empty() || scope.covers_name(topic) || topic == definition["name"].text() ||
        (action != "create" && action != "recreate"))
      return;
    const bool is_result = std::ranges::any_of(definition["needs"].items(),
                                               [](const Json& id) { return id.text().starts_with("source "); });
    if (is_result || !planner_.targets.admin.describe_topic(topic))
      planner_.findings.error(
          place, scope.refusal(fmt::format("the topic {} of {}", topic, definition_label(definition)), topic));
  }

  void plan_definition(const Json& definition) {
    const std::string object = definition_label(definition);
    const Place place = place_in_script(planner_.wanted, definition);
    const Scope& scope = planner_.wanted.scope;
    if (const std::string& target = definition["target"].text(); !scope.covers_sql(target))
      planner_.findings.error(place, scope.refusal(object, target));
    check_topic(definition, place);
    declared_.insert(definition["id"].text());
    for (const Json& id : definition["needs"].items()) needed_by_.emplace(id.text(), object);
    planner_.effects.topic_users.emplace_back(
        object, [topic = definition["topic"].text()](const std::string& name) { return name == topic; });
    const std::string owner = owner_of(definition);
    const std::string& action = definition["action"].text();
    if (const std::string& old = definition["owner"].text(); !owner.empty() && !old.empty() && old != owner &&
                                                             (action == "none" || action == "replace") &&
                                                             definition["queryId"].text().empty())
      planner_.findings.note(
          place,
          fmt::format(
              "{} keeps its owner {}: only the owner of a query can be changed, and this object has no running query",
              object, old));
    if (action != "none") return plan_statement(definition, object, place, owner);
    for (const Json& warning : definition["warnings"].items()) planner_.findings.note(place, warning.text());
    const auto query = queries_.find(definition["queryId"].text());
    if (query == queries_.end()) return;
    const Json& status = query->second;
    if (!owner.empty() && status["owner"].text() != owner) {
      planner_.changes.push_back({Change::Kind::update,
                                  object,
                                  {owner_detail(status["owner"].text(), owner)},
                                  place,
                                  [&sql = sql_, path = "/highwater/owners/" + http::escape(query->first), owner] {
                                    return sql.change("PUT", path, Json::object({{"owner", owner}}));
                                  }});
    } else if (!status["problem"].is_null()) {
      planner_.report(object, status["problem"]);
    } else if (status["state"].text() == "PAUSED") {
      planner_.findings.note(place, fmt::format("{} is paused; to continue it, run RESUME {};", object, query->first));
    }
  }

  void plan_statement(const Json& definition, const std::string& object, const Place& place, const std::string& owner) {
    const std::string& action = definition["action"].text();
    Json properties = definition["properties"];
    properties.erase(sql_owner_property);
    std::vector<std::string> details;
    for (const Json::Member& property : properties.members()) details.push_back(set_statement(property));
    for (const std::string_view line : http::split_list(definition["statement"].text(), '\n'))
      details.emplace_back(line);
    if (!owner.empty()) {
      properties.add(sql_owner_property, owner);
      details.push_back(owner_detail("", owner));
    }
    for (const Json& warning : definition["warnings"].items()) details.push_back("warning: " + warning.text());
    if (action == "recreate") {
      details.emplace_back("(dropped and created again, without deleting a topic)");
      end_uses(definition);
    }
    if (definition["checked"] == Json(false))
      details.emplace_back("(this statement is validated only when it runs, after its schemas are registered)");
    const Json body = Json::object(
        {{"sql", definition["statement"]}, {"queryId", definition["queryId"]}, {"streamsProperties", properties}});
    planner_.changes.push_back({action == "create" ? Change::Kind::create : Change::Kind::update, object, details,
                                place, [&sql = sql_, body] { return sql.change("PUT", definitions_path, body); }});
  }

  // The list has each definition after those that it needs.
  Result<void> plan_removals() {
    HW_ASSIGN(const Json listed, ask_sql(sql_, "GET", definitions_path));
    std::vector<const Json*> removed;
    for (auto entry = listed.items().rbegin(); entry != listed.items().rend(); ++entry) {
      const Json& definition = *entry;
      const std::string& id = definition["id"].text();
      if (declared_.contains(id) || !definition.contains("removal")) continue;
      const std::string object = definition_label(definition);
      if (definition["hasHiddenUse"] == Json(true)) needed_by_.emplace(id, "a query that you may not see");
      if (planner_.wanted.scope.covers_sql(definition["target"].text())) {
        const auto user = needed_by_.find(id);
        if (user == needed_by_.end()) {
          removed.push_back(&definition);
          continue;
        }
        planner_.findings.note("", fmt::format("{} is not dropped, because {} needs it", object, user->second));
      }
      for (const Json& needed : definition["needs"].items()) needed_by_.emplace(needed.text(), object);
    }
    for (auto definition = removed.rbegin(); definition != removed.rend(); ++definition) remove(**definition);
    return {};
  }

  void end_uses(const Json& definition) {
    auto& removed = planner_.effects.removed;
    if (const std::string& id = definition["queryId"].text(); !id.empty()) removed.emplace(usage::Kind::query, id);
    if (!definition["id"].text().starts_with("source ")) return;
    for (const usage::Kind kind : {usage::Kind::stream, usage::Kind::table})
      removed.emplace(kind, definition["name"].text());
  }

  void remove(const Json& definition) {
    const std::string& kind = definition["kind"].text();
    const bool has_query = definition.contains("queryId");
    end_uses(definition);
    const char* rest = !has_query ? "" : kind == "query" ? " and its state" : ", its query and its state";
    planner_.remove(definition_label(definition) + rest, [&sql = sql_, statement = definition["removal"].text()] {
      return sql.change("POST", "/ksql", Json::object({{"ksql", statement}}));
    });
    if (const std::string& owner = definition["owner"].text(); has_query && !owner.empty())
      planner_.removals.back().details = {owner_detail("", owner)};
  }

  Planner& planner_;
  const Service& sql_;
  Login login_ = Login::none;
  std::map<std::string, Json> queries_;           // by query id
  std::set<std::string> declared_;                // the ids of definitions
  std::map<std::string, std::string> needed_by_;  // by id: a definition that stays
};

}  // namespace

Result<void> plan_sql(Planner& planner) {
  if (planner.wanted.sql.empty() && !planner.prunes("sql")) return {};
  if (!planner.targets.sql) return failure("The file has SQL: name a server with --sql URL.");
  return SqlPlanner(planner, *planner.targets.sql).run();
}

Result<void> export_sql(Exporter& exporter) {
  const Result<Json> listed = ask_sql(*exporter.targets.sql, "GET", definitions_path);
  if (exporter.is_denied(listed, "SQL statements")) return {};
  if (!listed && listed.error().cause == Failure::Cause::not_found) {
    exporter.findings.note("", "SQL statements are left out, because " + listed.error().text);
    return {};
  }
  if (!listed) return std::unexpected(listed.error());
  exporter.state.sections.insert("sql");
  std::map<std::string, std::vector<std::string>> omitted;
  std::vector<std::string> paused;
  std::vector<std::string> of_users;
  for (const Json& definition : listed->items()) {
    if (!exporter.state.scope.covers_sql(definition["target"].text())) continue;
    const std::string object = definition_label(definition);
    if (definition.contains("omitted")) {
      omitted[definition["omitted"].text()].push_back(object);
      continue;
    }
    Script& script = exporter.state.sql.emplace_back();
    for (const Json::Member& property : definition["properties"].members())
      script.text += set_statement(property) + "\n";
    script.text += definition["statement"].text() + "\n";
    const std::string& owner = definition["owner"].text();
    if (owner.starts_with("Group:")) script.owner = owner;
    if (owner.starts_with("User:") && definition.contains("queryId")) of_users.push_back(object);
    if (definition["paused"] == Json(true)) paused.push_back(object);
  }
  for (const auto& [reason, objects] : omitted)
    exporter.leave_out("these SQL statements", "for each, " + reason, objects);
  exporter.leave_out("the paused states of these queries", "files for `highwater apply` cannot declare them", paused);
  exporter.leave_out("the owners of these queries", user_owners_reason, of_users);
  return {};
}

}  // namespace highwater::declared
