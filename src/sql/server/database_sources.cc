// SHOW SOURCES, and the rules that sources add to other statements.
#include "sql/server/database_sources.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "sql/server/connectors.h"
#include "sql/server/source_tables.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

// The engine would name views and queries that the user may not see.
SqlResult<void> check_unread(const Session& session, const Statement& statement, const DatabaseSource& source,
                             const Engine& engine) {
  const Rights rights(*session.user, engine);
  const std::string start = fmt::format("Cannot drop source {} while", quote_identifier(source.name));
  std::vector<std::string> names;
  for (const std::string& name : engine.dependents_of(statement)) {
    if (!rights.require_relation(name, {})) return invalid(start + " something that you may not see depends on it.");
    names.push_back(quote_identifier(name));
  }
  if (!names.empty())
    return invalid(fmt::format("{} views depend on it. First drop {}, or add CASCADE.", start, fmt::join(names, ", ")));
  const auto is_own_table = [&](const AliasedSource& read) {
    return source_of_table(engine.catalog(), read.source->name) == &source;
  };
  for (const auto& [id, query] : engine.queries())
    if (query.kind == PersistentQuery::Kind::insert && std::ranges::any_of(query.plan->analysis.sources, is_own_table))
      return invalid(rights.to_describe(query) ? fmt::format("{} query {} reads it. First terminate that.", start, id)
                                               : start + " a query that you may not see reads it.");
  return {};
}

// Whoever controls it sees all of it. Others see the tables whose topics they may describe.
SqlResult<Json> describe_database(Session& session, const DatabaseSource& source) {
  std::vector<std::string> topics;
  for (const SourcePtr& table : tables_of(source, session.engine().catalog())) topics.push_back(table->topic);
  HW_ASSIGN(const std::set<std::string> visible, describable_topics(*session.user, topics));
  HW_ASSIGN(const bool controls, is_granted(session.require_control(source.owner)));
  if (!controls && visible.empty()) return Json();
  const SqlResult<http::Response> response =
      send_to_connect(session, "GET", connector_path(source.connector) + "/status");
  const Json status = response ? connect_result(*response).value_or(Json()) : Json();
  std::string state = status.is_null() ? "UNKNOWN" : connector_state_text(status);
  if (response && response->status == 404) state = "DELETED";
  Json problems = Json::array();
  if (source.is_dropped) problems.push("It is being dropped. If that was interrupted, repeat DROP SOURCE.");
  for (const Json& part : {status["connector"], status["tasks"].at(0)})
    if (const std::string& trace = part["trace"].text(); !trace.empty())
      problems.push(trace.substr(0, trace.find('\n')));
  for (const Json& gap : status["tasks"].at(0)["gaps"].items()) problems.push(gap["reason"]);
  std::size_t awaited = 0;
  if (controls) {
    for (const auto& [topic, problem] : find_missing_tables(session.backend, source, session.engine()))
      problem.empty() ? static_cast<void>(++awaited) : static_cast<void>(problems.push(problem));
  }
  if (awaited > 0) problems.push(fmt::format("{} more tables are being added.", awaited));
  return Json::object({{"name", source.name},
                       {"database", controls || !status.is_null() ? Json(source.address) : Json()},
                       {"connector", source.connector},
                       {"state", state},
                       {"tables", visible.size()},
                       {"problems", problems}});
}

}  // namespace

SqlResult<Json> show_database_sources(Session& session, const Statement& statement) {
  Json list = Json::array();
  for (const auto& [name, source] : session.engine().catalog().databases) {
    HW_ASSIGN(Json entry, describe_database(session, *source));
    if (!entry.is_null()) HW_TRY(session.append(list, std::move(entry)));
  }
  return list_entity("source_list", statement, "sources", std::move(list));
}

SqlResult<void> check_respects_sources(const Session& session, const Statement& statement, const Engine& engine) {
  const Catalog& catalog = engine.catalog();
  const Kind kind = statement.kind;
  if (const auto found = catalog.databases.find(statement.name);
      kind == Kind::drop_database && found != catalog.databases.end()) {
    HW_TRY(session.require_control(found->second->owner));
    return check_unread(session, statement, *found->second, engine);
  }
  const bool changes_relation = kind == Kind::create_source || kind == Kind::create_as_select ||
                                kind == Kind::drop_source || kind == Kind::create_view;
  const DatabaseSource* source = kind == Kind::drop_schema ? source_of_schema(catalog, statement.name)
                                 : changes_relation        ? source_of_table(catalog, statement.name)
                                                           : nullptr;
  if (source == nullptr) return {};
  const bool drops = kind == Kind::drop_source || kind == Kind::drop_schema;
  return invalid(fmt::format("This schema has exactly the tables of source {}. {}", quote_identifier(source->name),
                             drops ? "To remove them, use DROP SOURCE." : "Choose a name outside it."),
                 statement.position);
}

}  // namespace highwater::sql
