#include "sql/server/queries_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/engine/function_definition.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/session.h"
#include "sql/server/statement_match.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

// What a file defines, by the kind of namespace.
class FileNames {
 public:
  SqlResult<void> add(const Statement& statement) {
    const Kind kind = statement.kind;
    if (statement.query) {
      for (const Relation& input : named_sources(*statement.query)) HW_TRY(require_source(input.name, input.position));
    }
    if (kind == Kind::insert_select) HW_TRY(require_source(statement.name, statement.position));
    const std::string name = kind == Kind::insert_select ? chosen_query_id(statement) : statement.name;
    // A TERMINATE of the file's own QUERY_ID would delete its state at every start.
    const Kind space = kind == Kind::terminate ? Kind::insert_select : kind;
    if (name.empty() || names_.emplace(creates_source(kind) ? Kind::create_source : space, name).second) return {};
    return invalid(fmt::format("The file defines or terminates {} twice.", quote_identifier(name)), statement.position);
  }

  bool has(Kind kind, const std::string& name) const { return names_.contains({kind, name}); }

 private:
  SqlResult<void> require_source(const std::string& name, Position position) const {
    if (has(Kind::create_source, name)) return {};
    return invalid(fmt::format("The file does not define {} before this statement.", quote_identifier(name)), position);
  }

  std::set<std::pair<Kind, std::string>> names_;
};

SqlResult<void> check_file_statement(const Statement& statement) {
  const Kind kind = statement.kind;
  if (creates_source(kind) || kind == Kind::insert_select || kind == Kind::create_type ||
      kind == Kind::create_function || (kind == Kind::terminate && !statement.all))
    return {};
  return invalid(
      "A queries file takes only CREATE STREAM, TABLE, TYPE and FUNCTION, INSERT INTO ... SELECT, TERMINATE with a "
      "query id, SET, UNSET, DEFINE and UNDEFINE.",
      statement.position);
}

class FilePlanner {
 public:
  FilePlanner(const std::vector<FileStatement>& file, Engine engine, const ServerSettings& settings,
              Environment& environment)
      : file_(file), engine_(std::move(engine)), settings_(settings), environment_(environment) {}

  SqlResult<FilePlan> run() {
    for (const FileStatement& entry : file_) {
      HW_TRY(names_.add(entry.statement));
      if (entry.statement.kind == Kind::terminate && engine_.queries().contains(entry.statement.name))
        HW_TRY(add({entry.statement}));
    }
    HW_TRY(match_queries());
    HW_TRY(pause_omitted_queries());
    HW_TRY(drop_omitted_definitions());
    for (const FileStatement& entry : file_) {
      SqlResult<void> defined = define(entry);
      if (!defined && defined.error().position.line == 0) defined.error().position = entry.statement.position;
      HW_TRY(defined);
    }
    return std::move(plan_);
  }

 private:
  const Catalog& catalog() const { return engine_.catalog(); }

  SqlResult<void> add(FileChange change) {
    HW_ASSIGN(const Command command, change.prepare(engine_, environment_, Effects::skip));
    HW_TRY(engine_.apply(command));
    if (change.statement.query) HW_TRY(settings_.check_writable(engine_.queries().at(command.query_id).target->topic));
    plan_.changes.push_back(std::move(change));
    return {};
  }

  SqlResult<void> add_text(std::string_view verb, const std::string& name) {
    const std::string text = fmt::format("{} {};", verb, quote_identifier(name));
    HW_ASSIGN(Statement statement, parse_statement({text, {}}));
    return add({std::move(statement)});
  }

  void match(const Statement& statement, const std::string& id) {
    query_ids_[&statement] = id;
    matched_.insert(id);
  }

  // The unmatched queries that an INSERT INTO without a QUERY_ID could continue.
  std::vector<const PersistentQuery*> candidates_for(const Statement& insert) const {
    std::vector<const PersistentQuery*> found;
    for (const auto& [id, query] : engine_.queries())
      if (!matched_.contains(id) && could_continue(insert, query)) found.push_back(&query);
    return found;
  }

  // A query is known by its result's name or its QUERY_ID; else by its text; else by its source and target.
  SqlResult<void> match_queries() {
    std::vector<const Statement*> edited;
    for (const auto& [statement, overrides] : file_) {
      if (const PersistentQuery* own = creates_source(statement.kind) ? engine_.query_of(statement.name) : nullptr)
        match(statement, own->id);
      if (statement.kind != Kind::insert_select) continue;
      const std::string id = chosen_query_id(statement);
      if (engine_.queries().contains(id)) {
        match(statement, id);
        continue;
      }
      const auto candidates = candidates_for(statement);
      const auto same = std::ranges::find(candidates, normalized(statement.text),
                                          [](const PersistentQuery* query) { return normalized(query->statement); });
      if (same != candidates.end()) {
        match(statement, (*same)->id);
      } else {
        edited.push_back(&statement);
      }
    }
    return match_edited_inserts(edited);
  }

  SqlResult<void> match_edited_inserts(const std::vector<const Statement*>& edited) {
    std::map<std::string, const Statement*> successors;
    for (const Statement* statement : edited) {
      const auto candidates = candidates_for(*statement);
      if (candidates.empty() || !chosen_query_id(*statement).empty()) continue;
      if (candidates.size() == 1 && successors.emplace(candidates[0]->id, statement).second) continue;
      return invalid(fmt::format("It is unclear whether this statement is the new definition of query {0}, because "
                                 "several statements with this "
                                 "source and target were changed. Change one at a time, or add TERMINATE {0};",
                                 candidates[0]->id),
                     statement->position);
    }
    for (const auto& [id, statement] : successors) match(*statement, id);
    return {};
  }

  // Their state stays, so a wrong or older file destroys nothing.
  SqlResult<void> pause_omitted_queries() {
    for (const auto& [id, query] : std::map(engine_.queries())) {
      if (matched_.contains(id) || query.kind == PersistentQuery::Kind::source_table) continue;
      if (query.creator != queries_file_user)
        return invalid(
            fmt::format("Query {0} was not created by a queries file, and the current file does not define it. Choose "
                        "another ksql.service.id, or add its statement or TERMINATE {0}; to the file.",
                        id));
      if (!query.paused) HW_TRY(add_text("PAUSE", id));
      plan_.warnings.push_back(fmt::format(
          "Query {0} is paused, because the file no longer has it. To delete its state, add TERMINATE {0};", id));
    }
    return {};
  }

  SqlResult<void> drop(const Source& source) {
    return add_text(fmt::format("DROP {}", to_sql(source.kind)), source.name);
  }

  SqlResult<void> drop_omitted_definitions() {
    const Engine before = engine_;
    for (const auto& [name, source] : before.catalog().sources)
      if (!names_.has(Kind::create_source, name) && before.source_owner(name) == queries_file_user &&
          is_unused(name, engine_))
        HW_TRY(drop(*source));
    for (const auto& [name, type] : before.catalog().types)
      if (!names_.has(Kind::create_type, name) && before.type_owner(name) == queries_file_user)
        HW_TRY(add_text("DROP TYPE", name));
    for (const auto& [name, function] : before.catalog().functions)
      if (!names_.has(Kind::create_function, name) && before.function_owner(name) == queries_file_user)
        HW_TRY(add_text("DROP FUNCTION", name));
    return {};
  }

  SqlResult<void> define(const FileStatement& entry) {
    const Statement& statement = entry.statement;
    if (statement.kind == Kind::terminate) return {};
    if (statement.kind == Kind::create_type) return define_type(statement);
    if (statement.kind == Kind::create_function) return define_or_replace_function(statement);
    FileChange change{statement, with_defaults(entry.overrides, engine_, settings_)};
    const auto id = query_ids_.find(&statement);
    if (id != query_ids_.end() && engine_.queries().at(id->second).kind != PersistentQuery::Kind::source_table)
      return continue_query(std::move(change), id->second);
    const SourcePtr existing = creates_source(statement.kind) ? engine_.latest_source(statement.name) : nullptr;
    if (existing && !statement.query && is_declared_as(*existing, statement, catalog())) {
      if (id != query_ids_.end() && engine_.queries().at(id->second).properties != change.properties)
        plan_.warnings.push_back(
            fmt::format("Query {} of a source table keeps its earlier properties: changed SET values in the queries "
                        "file do not apply to an existing SOURCE TABLE.",
                        id->second));
      return {};
    }
    if (existing && is_unused(existing->name, engine_)) HW_TRY(drop(*existing));
    change.replaces = existing && catalog().sources.contains(existing->name);
    return add(std::move(change));
  }

  SqlResult<void> define_type(const Statement& statement) {
    HW_ASSIGN(const Type type, catalog().resolve(*statement.type));
    if (const auto existing = catalog().types.find(statement.name); existing != catalog().types.end()) {
      if (existing->second == type) return {};
      HW_TRY(add_text("DROP TYPE", statement.name));
    }
    return add({statement});
  }

  SqlResult<void> define_or_replace_function(const Statement& statement) {
    HW_ASSIGN(const DefinedFunction function, define_function(statement, catalog()));
    const auto existing = catalog().functions.find(statement.name);
    const bool exists = existing != catalog().functions.end();
    if (exists && existing->second->fingerprint == function.fingerprint) return {};
    return add({.statement = statement, .replaces = exists});
  }

  SqlResult<void> continue_query(FileChange change, const std::string& id) {
    if (const PersistentQuery& query = engine_.queries().at(id).latest();
        !change.statement.query || !is_current(query, change.statement, engine_) ||
        !has_properties(query, change.properties)) {
      change.replaces = true;
      if (change.statement.kind == Kind::insert_select) change.query_id = id;
      SqlResult<void> replaced = add(std::move(change));
      if (!replaced && replaced.error().kind == ErrorKind::invalid)
        replaced.error().text = fmt::format(
            "This statement cannot replace query {0} and keep its state. {1} To start a new query with empty state, "
            "add TERMINATE {0};",
            id, replaced.error().text);
      HW_TRY(replaced);
    }
    return engine_.queries().at(id).paused ? add_text("RESUME", id) : SqlResult<void>();
  }

  const std::vector<FileStatement>& file_;
  Engine engine_;  // with the changes so far
  const ServerSettings& settings_;
  Environment& environment_;
  FileNames names_;
  std::map<const Statement*, std::string> query_ids_;  // of the existing queries that statements continue
  std::set<std::string> matched_;                      // the values of query_ids_
  FilePlan plan_;
};

}  // namespace

SqlResult<std::vector<FileStatement>> parse_queries_file(std::string_view script, const ServerSettings& settings) {
  std::vector<FileStatement> file;
  Properties overrides;
  Variables variables;
  FileNames names;
  for (const StatementText& text : split_statements(script)) {
    // A file that was cut short must not run half a statement.
    if (!text.terminated)
      return invalid("This statement has no final semicolon, or has an unclosed quote.", text.start);
    const bool substitutes = is_enabled(with_defaults(overrides, {}, settings), "ksql.variable.substitution.enable");
    HW_ASSIGN(Statement statement, parse_statement(text, substitutes ? &variables : nullptr));
    if (changes_session(statement.kind)) {
      if (const auto set = apply_to_session(statement, overrides, variables); !set)
        return invalid(set.error().text, text.start);
      if (overrides.contains(owner_property))
        return invalid("Queries in a queries file cannot have an owner.", text.start);
      continue;
    }
    HW_TRY(check_file_statement(statement));
    HW_TRY(names.add(statement));
    file.push_back({std::move(statement), overrides});
  }
  if (std::ranges::none_of(file, [](const FileStatement& entry) { return entry.statement.query != nullptr; }))
    return invalid("The file has no persistent query. Add CREATE ... AS SELECT or INSERT INTO ... SELECT.");
  return file;
}

SqlResult<Command> FileChange::prepare(const Engine& engine, Environment& environment, Effects effects) const {
  HW_ASSIGN(Command command, replaces
                                 ? engine.prepare_replacement(statement, query_id, properties, environment, effects)
                                 : engine.prepare(statement, properties, environment, effects));
  command.user = queries_file_user;
  return command;
}

SqlResult<FilePlan> plan_queries_file(const std::vector<FileStatement>& file, const Engine& engine,
                                      const ServerSettings& settings, Environment& environment) {
  return FilePlanner(file, engine, settings, environment).run();
}

}  // namespace highwater::sql
