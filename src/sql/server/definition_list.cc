#include "sql/server/definition_list.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "sql/catalog/database_source.h"
#include "sql/engine/function_definition.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/statement_match.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

std::string_view definition_kind(const Statement& statement) {
  if (statement.kind == Kind::create_type) return "type";
  if (statement.kind == Kind::create_function) return "function";
  if (statement.kind == Kind::insert_select) return "query";
  if (statement.kind == Kind::create_view) return "view";
  if (statement.kind == Kind::create_schema) return "schema";
  if (statement.kind == Kind::create_index) return "index";
  return statement.source_kind == SourceKind::table ? "table" : "stream";
}

std::set<std::string> needed_definitions(const Statement& statement, const Catalog& catalog) {
  std::set<std::string> ids;
  if (statement.kind == Kind::create_type) return ids;  // it is stored with other types resolved
  for (const auto& [name, type] : types_named_in(statement.text, catalog)) ids.insert("type " + name);
  DefinedFunctions called = statement.query ? functions_called_by(*statement.query, catalog) : DefinedFunctions();
  find_called(statement.body, catalog.functions, called);
  for (const auto& [name, function] : called) ids.insert("function " + name);
  if (statement.kind == Kind::insert_select || statement.kind == Kind::create_index)
    ids.insert("source " + statement.name);
  for (const NameUse& input : statement.inputs) ids.insert("source " + input.name);
  if (!statement.schema.empty()) ids.insert("schema " + statement.schema);
  return ids;
}

class DefinitionLister {
 public:
  explicit DefinitionLister(const Session& session) : session_(session), engine_(session.engine()) {}

  SqlResult<Json> run() {
    for (const auto& [name, type] : engine_.catalog().types) {
      const std::string quoted = quote_identifier(name);
      HW_TRY(
          add(fmt::format("CREATE TYPE {} AS {};", quoted, type.text()), "TYPE " + quoted, engine_.type_owner(name)));
    }
    HW_ASSIGN(const DefinedFunctions functions, session_.visible_functions());
    for (const auto& [name, function] : functions)
      HW_TRY(add(function->statement, "FUNCTION " + quote_identifier(name), engine_.function_owner(name)));
    for (const std::string& name : engine_.catalog().schemas) {
      if (source_of_schema(engine_.catalog(), name) != nullptr) continue;
      const std::string schema = "SCHEMA " + quote_identifier(name);
      HW_TRY(add("CREATE " + schema + ";", schema, engine_.schema_owner(name)));
    }
    HW_TRY(add_sources());
    HW_ASSIGN(const auto views, session_.rights().visible_views());
    for (const auto& view : views) {
      const Source& shape = *view->shape;
      HW_TRY(add(shape.statement, "VIEW " + quote_identifier(shape.name), engine_.source_owner(shape.name)));
    }
    for (const auto& [id, query] : engine_.queries()) HW_TRY(add_query(query));
    for (const auto& [name, index] : engine_.catalog().indexes) HW_TRY(add_index(*index));
    Json list = Json::array();
    for (const std::string& id : std::vector(ids_)) HW_TRY(append(id, list));
    return list;
  }

 private:
  SqlResult<Json*> add(const std::string& text, const std::string& dropped, const std::string& owner,
                       const std::string& query_id = {}) {
    // That of a source is followed by its ALTER statements.
    const std::vector<StatementText> texts = split_statements(text);
    HW_ASSIGN(const Statement statement, parse_statement(texts.empty() ? StatementText() : texts.front()));
    Json entry = identify_definition(statement, query_id, engine_.catalog());
    entry.add("statement", text);
    entry.add("removal", query_id.empty() ? "DROP " + dropped + ";" : "TERMINATE " + dropped + ";");
    entry.add("owner", owner);
    ids_.push_back(entry["id"].text());
    return &(entries_[ids_.back()] = std::move(entry));
  }

  SqlResult<void> add_sources() {
    HW_ASSIGN(const std::vector<SourcePtr> sources, session_.rights().visible_sources());
    for (const SourcePtr& source : sources) {
      if (source->name == session_.backend.settings.processing_log.stream) continue;
      if (const DatabaseSource* database = source_of_table(engine_.catalog(), source->name)) {
        add_database(*database);
        continue;
      }
      HW_ASSIGN(Json* const entry,
                add(source->statement, fmt::format("{} {}", to_sql(source->kind), quote_identifier(source->name)),
                    engine_.source_owner(source->name)));
      entry->add("topic", source->topic);
      if (source->derived && engine_.query_of(source->name) == nullptr) omit(*entry, "its query was terminated");
    }
    return {};
  }

  // An edit of its view may end it before its removal runs.
  SqlResult<void> add_index(const Index& index) {
    const Json* view = find_source(index.view);
    if (view == nullptr || view->contains("omitted")) return {};
    const std::string schema = engine_.catalog().schema_of(index.view);
    HW_TRY(add(index.statement(schema), "INDEX IF EXISTS " + quoted_index_name(index, schema), ""));
    return {};
  }

  // It stands for its tables, and has no removal, since no file can declare it.
  void add_database(const DatabaseSource& source) {
    const std::string id = "database " + source.name;
    if (entries_.contains(id)) return;
    ids_.push_back(id);
    entries_[id] = Json::object(
        {{"id", id}, {"kind", "source"}, {"name", source.name}, {"target", source.name}, {"owner", source.owner}});
    omit(entries_[id], "its statement has the login to a database");
  }

  // The statement of a derived source names other sources and their columns.
  static void omit(Json& entry, std::string_view reason) {
    entry.erase("statement");
    entry.set("needs", Json::array());
    entry.set("omitted", reason);
  }

  Json* find_source(const std::string& name) {
    const auto found = entries_.find("source " + name);
    return found == entries_.end() ? nullptr : &found->second;
  }

  SqlResult<void> add_query(const PersistentQuery& query) {
    HW_ASSIGN(const bool is_visible, is_granted(session_.rights().to_describe(query)));
    const bool is_insert = query.kind == PersistentQuery::Kind::insert;
    Json* entry = find_source(query.target->name);
    if (!is_visible) {
      if (entry != nullptr && !is_insert) omit(*entry, "you may not see its query");
      if (entry != nullptr) entry->set("hasHiddenUse", true);
      for (const auto& [alias, source] : query.plan->analysis.sources)
        if (Json* const read = find_source(source->name)) read->set("hasHiddenUse", true);
      return {};
    }
    if (is_insert) {
      HW_ASSIGN(entry, add(query.statement, quote_identifier(query.id), query.creator, query.id));
    }
    if (entry == nullptr) return {};
    entry->set("owner", query.creator);
    entry->add("queryId", query.id);
    entry->add("paused", query.paused);
    Json& properties = entry->add("properties", Json::object());
    for (const auto& [name, value] : overrides_of(query, session_))
      if (name != start_property || value != "earliest") properties.add(name, value);
    return {};
  }

  // Without recursion, because a chain of queries may be long. Redefined functions can form a cycle.
  SqlResult<void> append(const std::string& first, Json& list) {
    std::vector<std::pair<std::string, bool>> stack{{first, false}};
    while (!stack.empty()) {
      const auto [id, has_needs] = stack.back();
      stack.pop_back();
      if (has_needs) {
        HW_TRY(session_.append(list, entries_.at(id)));
      } else if (entries_.contains(id) && visited_.insert(id).second) {
        stack.emplace_back(id, true);
        for (const Json& needed : entries_.at(id)["needs"].items()) stack.emplace_back(needed.text(), false);
      }
    }
    return {};
  }

  const Session& session_;
  const Engine& engine_;
  std::map<std::string, Json> entries_;  // by id
  std::vector<std::string> ids_;         // in the order of add()
  std::set<std::string> visited_;
};

}  // namespace

Json identify_definition(const Statement& statement, const std::string& query_id, const Catalog& catalog) {
  const std::string_view kind = definition_kind(statement);
  std::string name = statement.kind == Kind::insert_select ? query_id : statement.name;
  if (statement.kind == Kind::create_index) name = full_index_name(statement);
  const bool is_source =
      creates_source(statement.kind) || statement.kind == Kind::alter_source || statement.kind == Kind::create_view;
  Json json = Json::object({{"id", fmt::format("{} {}", is_source ? "source" : kind, name)},
                            {"kind", kind},
                            {"name", name},
                            {"target", statement.name}});
  Json& needs = json.add("needs", Json::array());
  for (const std::string& id : needed_definitions(statement, catalog)) needs.push(id);
  return json;
}

std::string full_index_name(const Statement& create) {
  return (create.schema.empty() ? "" : create.schema + '.') + index_name_of(create);
}

std::string quoted_index_name(const Index& index, const std::string& schema) {
  return (schema.empty() ? "" : quote_identifier(schema) + '.') + quote_identifier(index.name);
}

Properties overrides_of(const PersistentQuery& query, const Session& session) {
  const Properties defaults = with_defaults({}, session.engine(), session.backend.settings);
  Properties overrides;
  for (const auto& [name, value] : query.properties) {
    const auto rule = find_property(name);
    if (rule && (*rule)->is_per_query && property_or(defaults, name, "") != value) overrides.emplace(name, value);
  }
  // The server has chosen it, and would do so again.
  Properties others = query.properties;
  if (property_or(overrides, "processing.guarantee", "") == "exactly_once_v2" &&
      others.erase("processing.guarantee") > 0 && has_properties(query, others))
    overrides.erase("processing.guarantee");
  return overrides;
}

SqlResult<Json> list_definitions(const Session& session) { return DefinitionLister(session).run(); }

}  // namespace highwater::sql
