#include "sql/server/definition_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/engine/function_definition.h"
#include "sql/engine/with_clause.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/server/audit.h"
#include "sql/server/definition_list.h"
#include "sql/server/errors.h"
#include "sql/server/statement_match.h"
#include "sql/server/statements.h"
#include "sql/syntax/index_clause.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

constexpr std::size_t max_planned_definitions = 10'000;
constexpr std::size_t tree_bytes_per_character = 64;

struct DeclaredStatement {
  Statement statement;
  Properties overrides = {};
  std::string query_id = {};  // of the query that an INSERT INTO continues
  std::size_t script = 0;
};

struct DefinitionStep {
  Statement statement;
  std::optional<std::string> replaced_query = {};  // see Session
};

struct DefinitionChange {
  std::string_view action = "none";
  std::vector<DefinitionStep> steps = {};
  std::vector<std::string> warnings = {};
  Properties overrides = {};  // with which the steps run
};

SqlResult<void> check_is_definition(const Statement& statement) {
  const Kind kind = statement.kind;
  if (creates_source(kind) || kind == Kind::alter_source || kind == Kind::insert_select || kind == Kind::create_type ||
      kind == Kind::create_function || kind == Kind::create_view || kind == Kind::create_schema ||
      kind == Kind::create_index)
    return {};
  return invalid(
      "Only definitions can be applied: CREATE STREAM, TABLE, VIEW, MATERIALIZED VIEW, INDEX, SCHEMA, TYPE and "
      "FUNCTION, ALTER ... ADD COLUMN, and INSERT INTO ... SELECT, with SET and DEFINE.",
      statement.position);
}

// Works on a copy of the catalog, which has the changes so far.
class DefinitionComparer {
 public:
  explicit DefinitionComparer(Session session)
      : session_(std::move(session)),
        state_(std::make_shared<LogState>(*session_.state)),
        environment_(*session_.clients, session_.registry, session_.backend.definitions()) {
    session_.state = state_;
  }

  const Engine& engine() const { return state_->engine; }
  ClusterEnvironment& environment() { return environment_; }

  SqlResult<DefinitionChange> compare(const DeclaredStatement& declared) {
    const Statement& statement = declared.statement;
    session_.overrides = declared.overrides;
    // Also for what is unchanged: that would tell the statement of a hidden source.
    HW_TRY(session_.rights().check_names(statement));
    if (statement.kind == Kind::create_type) return compare_type(statement);
    if (statement.kind == Kind::create_function) return compare_function(statement);
    if (statement.kind == Kind::create_view) return compare_view(statement);
    if (statement.kind == Kind::create_index) return compare_index(statement);
    if (statement.kind == Kind::create_schema)
      return engine().catalog().schemas.contains(statement.name) ? DefinitionChange()
                                                                 : validated("create", {{statement}});
    if (statement.kind == Kind::insert_select) return compare_insert(statement, declared.query_id);
    const SourcePtr existing = engine().latest_source(statement.name);
    if (!existing) return statement.query ? started("create", {statement}) : validated("create", {{statement}});
    if (statement.kind == Kind::alter_source) return compare_alter(statement, *existing);
    if (!statement.query) return compare_source(statement, *existing);
    const PersistentQuery* query = engine().query_of(statement.name);
    return query != nullptr ? compare_query(statement, query->latest()) : started("replace", replacing(statement));
  }

 private:
  static DefinitionStep replacing(Statement statement, std::string query_id = {}) {
    statement.or_replace = true;
    statement.conditional = false;
    return {std::move(statement), std::move(query_id)};
  }

  SqlResult<DefinitionChange> validated(std::string_view action, std::vector<DefinitionStep> steps) {
    DefinitionChange change{action, std::move(steps), {}, session_.overrides};
    Engine changed = engine();
    for (const DefinitionStep& step : change.steps) {
      session_.replaced_query = step.replaced_query;
      HW_ASSIGN(const Applied applied, validate_command(session_, step.statement, changed, environment_));
      change.warnings = applied.warnings;
    }
    state_->engine = std::move(changed);
    return change;
  }

  // For a new query, which may be an earlier one under another name.
  SqlResult<DefinitionChange> started(std::string_view action, const DefinitionStep& step) {
    session_.overrides.emplace(start_property, "earliest");
    HW_ASSIGN(DefinitionChange change, validated(action, {step}));
    const SourcePtr target = engine().catalog().find_source(step.statement.name);
    const auto extent = environment_.describe_extent(target->topic, 0).value_or(std::nullopt);
    if (extent && extent->starts != extent->ends)
      change.warnings.push_back(
          fmt::format("This new query writes to topic {}, which already has records. It does not inherit another "
                      "query's state or offsets, so results may repeat.",
                      target->topic));
    return change;
  }

  // A group stays the owner, as after a replacement.
  SqlResult<DefinitionChange> recreated(std::string_view kind, const Statement& statement, const std::string& owner) {
    if (owner.starts_with("Group:") && !session_.user->is_anonymous())
      session_.overrides.emplace(std::string(owner_property), owner);
    const std::string text = fmt::format("DROP {} {};", kind, quote_identifier(statement.name));
    HW_ASSIGN(Statement drop, parse_statement({text, {}}));
    return validated("recreate", {{std::move(drop)}, {statement}});
  }

  SqlResult<DefinitionChange> compare_type(const Statement& statement) {
    const auto& types = engine().catalog().types;
    if (!types.contains(statement.name)) return validated("create", {{statement}});
    HW_ASSIGN(const Type type, engine().catalog().resolve(*statement.type));
    return types.at(statement.name) == type ? DefinitionChange()
                                            : recreated("TYPE", statement, engine().type_owner(statement.name));
  }

  SqlResult<DefinitionChange> compare_function(const Statement& statement) {
    const DefinedFunctions& functions = engine().catalog().functions;
    if (!functions.contains(statement.name)) return validated("create", {{statement}});
    HW_ASSIGN(const DefinedFunction function, define_function(statement, engine().catalog()));
    if (functions.at(statement.name)->fingerprint == function.fingerprint) return DefinitionChange();
    return validated("replace", {replacing(statement)});
  }

  SqlResult<DefinitionChange> compare_view(const Statement& statement) {
    const auto& views = engine().catalog().views;
    if (!views.contains(statement.name)) return validated("create", {{statement}});
    if (normalized(views.at(statement.name)->shape->statement) == normalized(statement.text)) return DefinitionChange();
    return validated("replace", {replacing(statement)});
  }

  // The name of another view's index is refused as taken.
  SqlResult<DefinitionChange> compare_index(Statement statement) {
    statement.conditional = false;
    const auto& indexes = engine().catalog().indexes;
    const auto found = indexes.find(full_index_name(statement));
    if (found == indexes.end() || found->second->view != statement.name) return validated("create", {{statement}});
    const Index existing = *found->second;
    std::vector<std::string> columns;
    for (const ColumnDefinition& column : statement.columns)
      if (std::ranges::count(columns, column.name) == 0) columns.push_back(column.name);
    if (existing == Index{existing.name, existing.view, columns, statement.index->is_unique, statement.index->is_hash})
      return DefinitionChange();
    HW_ASSIGN(Statement drop, parse_statement({"DROP INDEX " + quoted_index_name(existing, statement.schema) + ';'}));
    return validated("recreate", {{std::move(drop)}, {statement}});
  }

  SqlResult<DefinitionChange> compare_alter(const Statement& statement, const Source& existing) {
    for (const StatementText& stored : split_statements(existing.statement))
      if (normalized(stored.text) == normalized(statement.text)) return DefinitionChange();
    return validated("replace", {{statement}});
  }

  SqlResult<DefinitionChange> compare_source(const Statement& statement, Source existing) {
    const std::vector<StatementText> stored = split_statements(existing.statement);
    if (stored.size() > 1) existing.statement = std::string(stored.front().text);
    if (is_declared_as(existing, statement, engine().catalog())) return DefinitionChange();
    SqlResult<DefinitionChange> change = validated("replace", {replacing(statement)});
    if (change || change.error().kind != ErrorKind::invalid || !is_unused(existing.name, engine())) return change;
    const PersistentQuery* query = engine().query_of(existing.name);
    return recreated(to_sql(existing.kind), statement,
                     query != nullptr ? query->creator : engine().source_owner(existing.name));
  }

  SqlResult<DefinitionChange> compare_insert(const Statement& statement, const std::string& query_id) {
    const auto found = engine().queries().find(query_id);
    if (found == engine().queries().end()) return started("create", {statement});
    HW_TRY(session_.rights().to_describe(found->second));
    if (found->second.kind != PersistentQuery::Kind::insert || found->second.target->name != statement.name)
      return invalid(fmt::format("Query {} writes another stream. Choose another QUERY_ID.", query_id));
    return compare_query(statement, found->second);
  }

  // `query` is not valid after a change.
  SqlResult<DefinitionChange> compare_query(const Statement& statement, const PersistentQuery& query) {
    if (const auto start = query.properties.find(start_property); start != query.properties.end())
      session_.overrides.insert(*start);
    Properties overrides = session_.overrides;
    overrides.erase(std::string(owner_property));
    // The first holds also after the server's defaults have changed.
    const bool has_overrides = overrides_of(query, session_) == overrides ||
                               has_properties(query, with_defaults(overrides, engine(), session_.backend.settings));
    if (has_overrides && is_current(query, statement, engine())) return DefinitionChange();
    const bool is_unedited = has_overrides && normalized(query.statement) == normalized(statement.text);
    const std::string id = query.id;
    HW_TRY(session_.rights().to_control(query, Kind::terminate));
    auto change = validated("replace", {replacing(statement, statement.kind == Kind::insert_select ? id : "")});
    if (change || !is_unedited || change.error().kind != ErrorKind::invalid) return change;
    // Somebody else may have changed its source, which must not block these files.
    return DefinitionChange{.warnings = {fmt::format("Query {} keeps its earlier columns, types and functions, because "
                                                     "it cannot be updated to their current definitions. {}",
                                                     id, change.error().text)}};
  }

  Session session_;
  std::shared_ptr<LogState> state_;
  ClusterEnvironment environment_;
};

class DefinitionPlanner {
 public:
  DefinitionPlanner(Session session, const Json& request)
      : session_(std::move(session)), request_(request), comparer_(session_) {}

  SqlResult<Json> run() {
    const SqlResult<Json> planned = plan();
    if (planned) return Json::object({{"definitions", *planned}, {"hasOwners", !session_.user->is_anonymous()}});
    const Error& error = planned.error();
    if (status_of(error) > 403) return std::unexpected(error);
    const std::uint32_t line = error.position.line > 0 ? error.position.line : line_;
    return Json::object({{"error", Json::object({{"script", script_}, {"line", line}, {"message", error.text}})}});
  }

 private:
  SqlResult<Json> plan() {
    for (const Json& script : request_["scripts"].items()) {
      HW_TRY(read_script(script.text()));
      ++script_;
    }
    HW_TRY(match_inserts());
    for (const auto& [topic, partitions] : request_["topics"].members())
      comparer_.environment().assume_created(
          topic, static_cast<std::int32_t>(std::clamp<std::int64_t>(partitions.as_int().value_or(1), 1, INT32_MAX)));
    for (const Json& subject : request_["subjects"].items()) new_subjects_.insert(subject.text());
    if (session_.state->sequence < 0) uncertain_.insert("source " + session_.backend.settings.processing_log.stream);
    Json list = Json::array();
    for (const DeclaredStatement& declared : declared_) {
      locate(declared);
      HW_ASSIGN(Json entry, describe(declared));
      HW_TRY(session_.append(list, std::move(entry)));
    }
    return list;
  }

  void locate(const DeclaredStatement& declared) {
    script_ = declared.script;
    line_ = declared.statement.position.line;
  }

  SqlResult<void> read_script(const std::string& script) {
    if (const auto reserved = session_.exchange->request().reserve(tree_bytes_per_character * script.size()); !reserved)
      return rejected(reserved.error());
    session_.overrides.clear();
    session_.variables.clear();
    if (const std::string& owner = request_["owners"].at(script_).text();
        !owner.empty() && !session_.user->is_anonymous())
      session_.overrides[std::string(owner_property)] = owner;
    for (const StatementText& text : split_statements(script)) {
      line_ = text.start.line;
      // A file that was cut short must not run half a statement.
      if (!text.terminated) return invalid("This statement has no final semicolon, or has an unclosed quote.");
      HW_ASSIGN(Statement statement, session_.parse(text));
      if (changes_session(statement.kind)) {
        HW_TRY(apply_to_session(statement, session_.overrides, session_.variables));
        continue;
      }
      HW_TRY(check_is_definition(statement));
      if (declared_.size() == max_planned_definitions) return invalid("The files may have at most 10,000 definitions.");
      std::string query_id = chosen_query_id(statement);
      const Json identity =
          identify_definition(statement, query_id.empty() ? normalized(statement.text) : query_id, {});
      if (statement.kind != Kind::alter_source && !ids_.insert(identity["id"].text()).second)
        return invalid(fmt::format("The files define this {} twice.", identity["kind"].text()));
      declared_.push_back({std::move(statement), session_.overrides, std::move(query_id), script_});
    }
    return {};
  }

  std::vector<const PersistentQuery*> unmatched_for(const Statement& insert) const {
    std::vector<const PersistentQuery*> found;
    for (const auto& [id, query] : session_.engine().queries())
      if (!matched_.contains(id) && could_continue(insert, query) && session_.rights().to_describe(query))
        found.push_back(&query);
    return found;
  }

  // Without a QUERY_ID, a query is known by its text. Only if the files are all that writes the target, an edited one
  // is known by its source and target.
  SqlResult<void> match_inserts() {
    const auto lacks_id = [](const DeclaredStatement& declared) {
      return declared.statement.kind == Kind::insert_select && declared.query_id.empty();
    };
    for (DeclaredStatement& declared : declared_) {
      if (!lacks_id(declared)) continue;
      for (const PersistentQuery* query : unmatched_for(declared.statement))
        if (declared.query_id.empty() && normalized(query->statement) == normalized(declared.statement.text))
          matched_.insert(declared.query_id = query->id);
    }
    std::set<std::string> continued;
    for (DeclaredStatement& declared : declared_) {
      const auto candidates =
          lacks_id(declared) ? unmatched_for(declared.statement) : std::vector<const PersistentQuery*>();
      if (candidates.empty()) continue;
      locate(declared);
      declared.query_id = candidates[0]->id;
      if (request_["prunes"] != Json(true) || candidates.size() > 1 || !continued.insert(declared.query_id).second)
        return invalid(
            fmt::format("Query {} has the same source and target, but a different statement. To replace that query's "
                        "statement with this one, apply with --prune sql, which allows the old statement to be "
                        "removed, and change only one statement with this source and target at a time. To "
                        "run both, give this statement a QUERY_ID.",
                        declared.query_id));
    }
    return {};
  }

  // Its columns may come from a schema that the registry does not have yet.
  bool is_uncertain(const Statement& statement, const Json& entry) const {
    if (std::ranges::any_of(entry["needs"].items(), [&](const Json& id) { return uncertain_.contains(id.text()); }) ||
        uncertain_.contains(entry["id"].text()))
      return true;
    const std::string topic = topic_of(statement);
    return statement.kind == Kind::create_source &&
           (new_subjects_.contains(topic + "-key") || new_subjects_.contains(topic + "-value"));
  }

  std::string topic_of(const Statement& statement) const {
    if (!creates_source(statement.kind)) return {};
    const SqlResult<WithClause> with = WithClause::read(statement);
    if (with && with->has("KAFKA_TOPIC")) return with->text("KAFKA_TOPIC");
    const SourcePtr source = comparer_.engine().catalog().find_source(statement.name);
    return source ? source->topic : statement.name;
  }

  SqlResult<Json> describe(const DeclaredStatement& declared) {
    const Statement& statement = declared.statement;
    Json entry = identify_definition(statement, declared.query_id, comparer_.engine().catalog());
    const bool may_fail = is_uncertain(statement, entry);
    if (may_fail && (creates_source(statement.kind) || statement.kind == Kind::create_view))
      uncertain_.insert(entry["id"].text());
    SqlResult<DefinitionChange> change = comparer_.compare(declared);
    if (!change && (!may_fail || change.error().kind != ErrorKind::invalid)) return std::unexpected(change.error());
    const Engine& before = session_.engine();
    const PersistentQuery* query = creates_source(statement.kind) ? before.query_of(statement.name) : nullptr;
    if (before.queries().contains(declared.query_id)) query = &before.queries().at(declared.query_id);
    const bool exists =
        query != nullptr || (statement.kind != Kind::insert_select && statement.kind != Kind::create_index &&
                             before.catalog().has_relation(statement.name));
    entry.add("action", change ? change->action : exists ? "replace" : "create");
    entry.add("owner", statement.kind == Kind::create_type       ? before.type_owner(statement.name)
                       : statement.kind == Kind::create_function ? before.function_owner(statement.name)
                       : statement.kind == Kind::create_schema   ? before.schema_owner(statement.name)
                       : statement.kind == Kind::create_index    ? ""
                                                                 : before.source_owner(statement.name));
    entry.add("checked", change.has_value());
    entry.add("script", declared.script);
    entry.add("line", line_);
    entry.add("statement", statement.text);
    entry.add("topic", topic_of(statement));
    entry.add("queryId", query != nullptr ? query->id : "");
    Json& properties = entry.add("properties", Json::object());
    for (const auto& [name, value] : declared.overrides) properties.add(name, value);
    Json& warnings = entry.add("warnings", Json::array());
    for (const std::string& warning : change ? change->warnings : std::vector<std::string>()) warnings.push(warning);
    return entry;
  }

  Session session_;
  const Json& request_;
  DefinitionComparer comparer_;
  std::vector<DeclaredStatement> declared_;
  std::set<std::string> ids_;      // of declared_
  std::set<std::string> matched_;  // the queries whose text is declared
  std::set<std::string> new_subjects_;
  std::set<std::string> uncertain_;  // the ids of sources that may differ when the statements run
  std::size_t script_ = 0;           // of the statement in hand
  std::uint32_t line_ = 0;
};

}  // namespace

SqlResult<Json> plan_definitions(Session session, const Json& request) {
  if (!request["scripts"].is_array()) return invalid(R"(The request needs a list of "scripts".)");
  return DefinitionPlanner(std::move(session), request).run();
}

SqlResult<Json> put_definition(Session& session, const Json& request) {
  HW_ASSIGN(const auto texts, statements_of(session.exchange->request(), request));
  if (texts.size() != 1) return invalid("The request must have one statement.");
  HW_TRY(create_processing_log_stream(session, texts));
  HW_ASSIGN(const Statement statement, session.parse(texts.front()));
  HW_TRY(check_is_definition(statement));
  const std::string chosen = chosen_query_id(statement);
  const SqlResult<DefinitionChange> change = DefinitionComparer(session).compare(
      {statement, session.overrides, chosen.empty() ? request["queryId"].text() : chosen});
  if (!change) {
    audit(session, statement, &change.error());
    return std::unexpected(change.error());
  }
  session.overrides = change->overrides;
  for (const DefinitionStep& step : change->steps) {
    session.replaced_query = step.replaced_query;
    const SqlResult<Json> done = run_command(session, step.statement);
    audit(session, step.statement, done ? nullptr : &done.error());
    if (!done) return std::unexpected(done.error());
  }
  return Json::object({{"action", change->action}});
}

}  // namespace highwater::sql
