// Persistent queries run with the server's credentials, so whoever creates one needs the permissions that it uses.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/http/server/memory_pressure.h"
#include "service/host/group_account.h"
#include "service/host/own_rights.h"
#include "sql/engine/rebuild.h"
#include "sql/runtime/capture_sample.h"
#include "sql/runtime/former_rows.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/audit.h"
#include "sql/server/conditions.h"
#include "sql/server/database_sources.h"
#include "sql/server/index_fill.h"
#include "sql/server/statements.h"
#include "sql/server/topic_uses.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;
using Operation = api::AclOperation;

std::unexpected<Error> denied(std::string text) { return std::unexpected(Error{ErrorKind::denied, std::move(text)}); }

// The push query that a TERMINATE names, or null.
OpenQueryPtr push_query_of(const Session& session, const Statement& statement) {
  OpenQueryPtr open = statement.kind == Kind::terminate ? session.backend.open_queries.find(statement.name) : nullptr;
  return open && (open->query.plan || open->owner == session.user->principal()) ? open : nullptr;
}

// Readers of the same topic must not end each other's queries.
SqlResult<void> check_may_close(const Session& session, const OpenQuery& push) {
  if (push.owner == session.user->principal()) return {};
  HW_TRY(session.require_command_permission());
  HW_TRY(session.rights().to_describe(push.query));
  for (const std::string& topic : push.query.topics()) HW_TRY(require(*session.user, Operation::write, topic));
  return {};
}

// ALL covers the queries that the user may control. Unless these are all, each needs a command of its own.
SqlResult<std::vector<Statement>> narrow_all(const Session& session, const Statement& statement, const Engine& engine) {
  HW_TRY(session.require_command_permission());
  const Rights rights(*session.user, engine, &session.backend.queries);
  HW_ASSIGN(const bool controls_all, is_granted(rights.to_change(statement)));
  if (controls_all) return std::vector{statement};
  const char* verb = statement.kind == Kind::pause ? "PAUSE" : "RESUME";
  if (statement.kind == Kind::terminate) verb = "TERMINATE";
  std::vector<Statement> parts;
  for (const auto& [id, query] : engine.queries()) {
    HW_ASSIGN(const bool controls, is_granted(rights.to_control(query, statement.kind)));
    if (controls && query.kind != PersistentQuery::Kind::source_table)
      parts.push_back({.kind = statement.kind, .text = fmt::format("{} `{}`;", verb, id), .name = id});
  }
  return parts;
}

// PAUSE and RESUME also take the name of what a query writes. The command has the query's id.
SqlResult<Statement> with_query_id(const Session& session, const Statement& statement, const Engine& engine) {
  const bool may_name_source = (statement.kind == Kind::pause || statement.kind == Kind::resume) && !statement.all;
  if (!may_name_source || (!statement.is_view && (engine.queries().contains(statement.name) ||
                                                  !engine.catalog().has_relation(statement.name))))
    return statement;
  HW_TRY(Rights(*session.user, engine).require_source(statement.name, statement.position));
  const PersistentQuery* query = engine.query_of(statement.name);
  if (query == nullptr)
    return invalid(fmt::format("No query defines {}. SHOW QUERIES lists the ids of those that run.",
                               quote_identifier(statement.name)),
                   statement.position);
  return Statement{.kind = statement.kind,
                   .text = fmt::format("{} `{}`;", statement.kind == Kind::pause ? "PAUSE" : "RESUME", query->id),
                   .name = query->id,
                   .position = statement.position};
}

// For what has no topic whose ACLs could decide.
SqlResult<void> check_server_wide(const Session& session, const Statement& statement, const Engine& engine) {
  std::string owner = statement.kind == Kind::drop_type ? engine.type_owner(statement.name) : "";
  if (statement.kind == Kind::drop_function || (statement.kind == Kind::create_function && statement.or_replace))
    owner = engine.function_owner(statement.name);
  if (changes_view(statement.kind) && engine.catalog().views.contains(statement.name))
    owner = engine.source_owner(statement.name);
  if (statement.kind == Kind::drop_schema) owner = engine.schema_owner(statement.name);
  if (statement.kind != Kind::alter_system) return session.require_control(owner);
  return require(*session.user, Operation::alter_configs, session.backend.settings.command_topic());
}

// RESUME undoes a PAUSE, but must not report success while the query cannot run.
SqlResult<void> check_not_held(const Session& session, const Statement& statement, const Engine& engine) {
  const auto query = engine.queries().find(statement.name);
  if (statement.kind != Kind::resume || query == engine.queries().end()) return {};
  HW_TRY(session.backend.settings.check_not_read_only(query->second.target->topic));
  HW_ASSIGN(const std::string loss, session.backend.owners.find_loss(query->second));
  if (loss.empty()) return {};
  return denied(loss + " The query resumes when its owner has the permissions, or when it gets a new owner.");
}

// Sets Command::user to the owner of what the command creates or replaces, and returns that owner. A group keeps its
// query unless the request names another owner. `engine` has not applied the command.
SqlResult<services::UserPtr> choose_owner(const Session& session, const Statement& statement, const Engine& engine,
                                          Command& command) {
  const auto found = engine.queries().find(command.query_id);
  const PersistentQuery* replaced = found == engine.queries().end() ? nullptr : &found->second;
  const bool creates = !command.query_id.empty() || statement.kind == Kind::create_source ||
                       statement.kind == Kind::create_type || statement.kind == Kind::create_function ||
                       statement.kind == Kind::create_view || statement.kind == Kind::create_schema;
  std::string principal = creates ? property_or(session.overrides, owner_property, "") : "";
  if (principal.empty() && replaced != nullptr && services::is_group(replaced->creator) &&
      !session.user->is_anonymous())
    principal = replaced->creator;
  command.user = principal.empty() ? session.owner_name() : principal;
  if (principal.empty()) return session.user;
  return session.backend.owners.find_owner(session.user, principal, replaced);
}

SqlResult<void> check_permissions(const Session& session, const Command& command, const Applied& applied,
                                  const Engine& engine) {
  if (command.source) HW_TRY(require(*session.user, Operation::describe, command.source->topic));
  if (applied.topic_to_delete) HW_TRY(require(*session.user, Operation::remove, applied.topic_to_delete->topic));
  if (applied.topic_to_delete) HW_TRY(session.backend.settings.check_not_read_only(applied.topic_to_delete->topic));
  if (command.query_id.empty()) return {};
  if (const PersistentQuery& query = engine.queries().at(command.query_id);
      query.kind != PersistentQuery::Kind::source_table)
    HW_TRY(session.backend.settings.check_writable(query.target->topic));
  return Rights(*session.user, engine).to_run(engine.queries().at(command.query_id).latest());
}

// The engine registers a schema before it creates the topic, so a denial must come first. The cluster decides, because
// CREATE on the cluster also counts.
SqlResult<void> check_may_create(const Session& session, const std::string& topic) {
  HW_ASSIGN(const bool may_create, is_granted(require(*session.user, Operation::create, topic)));
  kafka::Admin& admin = session.clients->admin();
  if (may_create || admin.describe_topic(topic)) return {};
  const auto valid = admin.validate_topic({.name = topic});
  if (valid) return {};
  const auto refusal = cluster_error(fmt::format("Cannot create topic '{}'", topic), valid.error());
  return refusal.error().kind == ErrorKind::denied ? SqlResult<void>(refusal) : SqlResult<void>();
}

SqlResult<Command> prepare_command(const Session& session, const Statement& statement, const Engine& engine,
                                   Environment& environment, Effects effects) {
  if (!session.replaced_query) return engine.prepare(statement, session.properties(), environment, effects);
  return engine.prepare_replacement(statement, *session.replaced_query, session.properties(), environment, effects);
}

struct Validated {
  Applied applied;
  services::UserPtr owner;    // of what it creates
  std::string query_id = {};  // of the query that it starts or replaces
};

SqlResult<Validated> validate_one(const Session& session, const Statement& statement, Engine& engine,
                                  ClusterEnvironment& environment) {
  if (const OpenQueryPtr push = push_query_of(session, statement)) {
    HW_TRY(check_may_close(session, *push));
    return Validated{{.message = "Query terminated.", .changed = false}, session.user};
  }
  HW_TRY(session.require_command_permission());
  const Rights rights(*session.user, engine, &session.backend.queries);
  HW_TRY(rights.check_names(statement));
  HW_TRY(rights.to_change(statement));
  HW_TRY(check_respects_sources(session, statement, engine));
  HW_TRY(check_server_wide(session, statement, engine));
  if (statement.kind == Kind::alter_system) {
    HW_ASSIGN(const PropertyRule* rule, find_property(statement.name));
    if (rule->name == owner_property)
      return invalid(
          "ALTER SYSTEM cannot set the owner of queries. An owner can be set only in a request or with SET.");
    if (rule->name == recency_property) return invalid("real_time_recency can be set only in a request or with SET.");
    HW_TRY(rule->check(statement.value));
  }
  HW_ASSIGN(Command command, prepare_command(session, statement, engine, environment, Effects::skip));
  HW_ASSIGN(services::UserPtr owner, choose_owner(session, statement, engine, command));
  const auto replaced = engine.queries().find(command.query_id);
  if (!command.query_id.empty() && (replaced == engine.queries().end() || replaced->second.creator != command.user))
    HW_TRY(session.backend.owners.check_share(*owner, engine));
  HW_ASSIGN(Applied applied, engine.apply(command));
  HW_TRY(check_permissions(session, command, applied, engine));
  if (owner != session.user) {
    if (command.source) HW_TRY(require(*owner, Operation::describe, command.source->topic));
    if (!command.query_id.empty())
      HW_TRY(Rights(*owner, engine).to_run(engine.queries().at(command.query_id).latest()));
  }
  if (command.source) HW_TRY(check_may_create(session, command.source->topic));
  return Validated{std::move(applied), std::move(owner), command.query_id};
}

// The brokers may have refused the topic's min.compaction.lag.ms, or the topic may have existed without one.
std::string compaction_note(const Engine& engine, const std::string& query_id, ClusterEnvironment& environment) {
  const auto query = engine.queries().find(query_id);
  if (query == engine.queries().end() || query->second.target->kind != SourceKind::table) return "";
  const auto history_ms = [&](const Source& source) {
    return environment.describe_topic(source.topic).value_or(std::nullopt).value_or(TopicSettings()).history_ms;
  };
  const auto has_history = [&](const AliasedSource& read) { return history_ms(*read.source) > 0; };
  if (history_ms(*query->second.target) > 0 || std::ranges::none_of(query->second.plan->analysis.sources, has_history))
    return "";
  return ". Its topic has no min.compaction.lag.ms, so a stream that joins this table later may miss old versions";
}

// Inferred columns are those of the schema.
std::vector<std::string> declaration_warnings(const Session& session, const Statement& statement,
                                              Environment& environment) {
  const SourcePtr source = session.engine().catalog().find_source(statement.name);
  if (statement.kind != Kind::create_source || statement.columns.empty() || !source) return {};
  const auto extent = environment.describe_extent(source->topic, 0);
  if (!extent || !*extent) return {};
  return {absent_columns_warning(*session.clients, *source, **extent, session.registry),
          lost_fraction_warning(*session.clients, *source, **extent, session.registry)};
}

// The readers of a source take its wider columns before the statement returns, so that they skip no later record.
void renew_readers(Session& session, const Statement& statement, Applied& applied) {
  for (const auto& [id, query] : session.engine().queries()) {
    if (!query.latest().plan->reads(statement.name)) continue;
    const SqlResult<void> renewed = session.backend.replacements.follow_columns(query, session.engine());
    if (!renewed && renewed.error().kind != ErrorKind::unavailable && session.rights().to_describe(query.latest()))
      applied.warnings.push_back(renewed.error().text);
  }
  session.state = session.backend.commands.state();
}

// So that the next statement finds a small view replaced.
void await_replacement(Session& session, const PersistentQuery& query, Applied& applied) {
  const std::string name = quote_identifier(query.target->name);
  if (query.target->derived && !session.state->table_writers.contains(query.target->topic))
    applied.warnings.push_back(
        fmt::format("Topic '{}' may have rows from other producers, so no tombstones are written for the rows that the "
                    "new definition of {} no longer produces.",
                    query.target->topic, name));
  // `apply` does not wait for each of its views in turn.
  if (session.replaced_query || !session.backend.replacements.await(query.id))
    applied.warnings.push_back(
        fmt::format("{} is being rebuilt, and keeps its earlier definition until the new one has caught up. EXPLAIN "
                    "{}; shows the progress.",
                    name, query.id));
  session.state = session.backend.commands.state();
}

std::string settings_warning(const Session& session, const PersistentQuery& query) {
  if (session.user->acts_as_service()) return "";
  const services::Permission needed{Operation::describe_configs, api::AclResource::topic, query.target->topic};
  const auto missing = services::find_missing_own_right(session.backend.context, {&needed, 1});
  return missing ? fmt::format("The SQL server cannot read the configuration of the result topic. {}.", *missing) : "";
}

// Has status 429, as a query that is refused for the same reason.
SqlResult<void> check_memory_for(const Statement& statement, const Engine& engine) {
  constexpr Kind adding[] = {Kind::create_source, Kind::create_as_select, Kind::insert_select, Kind::alter_source,
                             Kind::create_type,   Kind::create_function,  Kind::create_view,   Kind::create_index};
  if (std::ranges::count(adding, statement.kind) == 0) return {};
  const Catalog& catalog = engine.catalog();
  const bool exists = statement.kind == Kind::create_type ? catalog.types.contains(statement.name)
                                                          : catalog.find_source(statement.name) != nullptr;
  if (statement.conditional && exists && statement.kind != Kind::create_index) return {};
  // A statement is parsed, planned, logged and replayed. Each one in progress also copies the engine with the texts of
  // all queries, and there must stay room for those that drop them.
  constexpr std::size_t statement_copies = 32;
  constexpr std::size_t engine_copies = 12;
  std::size_t bytes = statement_copies * statement.text.size();
  for (const auto& [id, query] : engine.queries()) bytes += engine_copies * query.statement.size();
  const auto admitted = http::admit_new_state(bytes);
  if (admitted) return {};
  return std::unexpected(Error{ErrorKind::too_many, admitted.error().message});
}

SqlResult<Json> run_one(Session& session, const Statement& statement) {
  Backend& backend = session.backend;
  ClusterEnvironment environment(*session.clients, session.registry, session.backend.definitions());
  HW_TRY(check_memory_for(statement, session.engine()));
  Engine copy = session.engine();
  HW_ASSIGN(const Validated first, validate_one(session, statement, copy, environment));
  const Applied& expected = first.applied;
  if (const OpenQueryPtr push = push_query_of(session, statement)) push->close();
  if (!expected.changed) {
    if (statement.kind == Kind::create_source || statement.kind == Kind::create_as_select)
      return entity("warning_entity", statement, {{"message", expected.message}});
    return status_entity(statement, expected, "", session.state->sequence);
  }
  if (!first.query_id.empty()) HW_TRY(check_server_may_run(session, copy.queries().at(first.query_id).latest()));
  if (expected.topic_to_delete) HW_TRY(check_topic_unused(session, expected.topic_to_delete->topic));
  // An owner that cannot be checked is refused before anything is created.
  if (!first.query_id.empty()) HW_TRY(backend.owners.record(*first.owner, copy.queries().at(first.query_id).latest()));
  FormerRows former;
  if (statement.kind == Kind::create_as_select && session.engine().query_of(statement.name) == nullptr) {
    HW_ASSIGN(former, delete_former_rows(*copy.catalog().find_source(statement.name), backend.settings,
                                         backend.commands, *backend.own_clients));
  }
  const auto prepare = [&](const Engine& engine) -> SqlResult<Submission> {
    copy = engine;
    HW_ASSIGN(const Validated valid, validate_one(session, statement, copy, environment));
    Submission submission{command_id(statement)};
    HW_ASSIGN(submission.command, prepare_command(session, statement, engine, environment, Effects::perform));
    submission.command.user = valid.owner->is_anonymous() ? "" : valid.owner->principal();
    const std::string& id = submission.command.query_id;
    if (id.empty()) return submission;
    HW_TRY(choose_guarantee(submission.command, engine, backend.settings));
    HW_ASSIGN(submission.command.grants, backend.owners.record(*valid.owner, copy.queries().at(id).latest()));
    if (!engine.queries().contains(id)) HW_TRY(describe_new_query(*session.clients, copy.queries().at(id), submission));
    if (!former.warning.empty()) submission.result_topic_id.clear();
    return submission;
  };
  HW_ASSIGN(const CommandOutcome outcome, backend.commands.submit(prepare));
  HW_ASSIGN(Applied applied, SqlResult<Applied>(outcome.applied));
  const LogStatePtr before = std::exchange(session.state, backend.commands.state());
  applied.message += compaction_note(session.engine(), outcome.query_id, environment);
  if (former.deleted > 0) applied.message += fmt::format(". Deleted {} rows of the earlier query", former.deleted);
  const auto warn = [&](std::string text) {
    if (!text.empty()) applied.warnings.push_back(std::move(text));
  };
  warn(former.warning);
  for (std::string& text : declaration_warnings(session, statement, environment)) warn(std::move(text));
  for (std::string& text : capture_warnings(session, statement)) warn(std::move(text));
  if (const auto started = session.engine().queries().find(outcome.query_id);
      statement.query && started != session.engine().queries().end()) {
    warn(settings_warning(session, started->second));
  }
  if (statement.or_replace && names_source(statement.kind)) renew_readers(session, statement, applied);
  if (const auto rebuilt = copy.queries().find(outcome.query_id);
      rebuilt != copy.queries().end() && rebuilt->second.successor)
    await_replacement(session, rebuilt->second, applied);
  backend.queries.settle();
  if (statement.kind == Kind::create_index) warn(await_indexes(session, statement.name));
  if (statement.kind == Kind::terminate || statement.kind == Kind::drop_source)
    note_ended_tables(*before, backend.commands, *backend.own_clients, backend.context.log());
  if (applied.topic_to_delete) HW_TRY(environment.delete_topic(*applied.topic_to_delete));
  return status_entity(statement, applied, outcome.query_id, outcome.sequence);
}

// Nothing is dropped unless all can be.
SqlResult<Json> run_cascade(Session& session, const Statement& statement) {
  HW_ASSIGN(const std::vector<Statement> drops, dependent_drops(session, statement, session.engine()));
  if (drops.empty()) return run_one(session, statement);
  Engine copy = session.engine();
  ClusterEnvironment environment(*session.clients, session.registry, session.backend.definitions());
  HW_TRY(validate_command(session, statement, copy, environment));
  std::string names;
  for (const Statement& drop : drops) {
    const SqlResult<Json> dropped = run_one(session, drop);
    audit(session, drop, dropped ? nullptr : &dropped.error());
    if (!dropped) return dropped;
    names += (names.empty() ? "" : ", ") + quote_identifier(drop.name);
  }
  HW_ASSIGN(Json result, run_one(session, statement));
  Json& status = *result.find("commandStatus");
  status.set("message", fmt::format("{} CASCADE has also dropped {}.", status["message"].text(), names));
  return result;
}

// The result for ALL does not depend on the queries.
SqlResult<Applied> result_of_all(const Statement& statement) { return Engine().apply({.statement = statement.text}); }

}  // namespace

SqlResult<std::vector<Statement>> dependent_drops(const Session& session, const Statement& statement,
                                                  const Engine& engine) {
  std::vector<Statement> drops;
  if (!statement.cascades) return drops;
  const Rights rights(*session.user, engine);
  HW_TRY(rights.check_names(statement));
  for (const std::string& name : engine.dependents_of(statement)) {
    HW_ASSIGN(const bool is_visible, is_granted(rights.require_relation(name, {})));
    if (!is_visible)
      return denied(fmt::format("Cannot drop {}, because something that you may not see depends on it.",
                                quote_identifier(statement.name)));
    const SourcePtr source = engine.catalog().find_source(name);
    const std::string_view kind = !source ? "VIEW" : source->is_view ? "MATERIALIZED VIEW" : to_sql(source->kind);
    HW_ASSIGN(Statement drop, parse_statement({fmt::format("DROP {} IF EXISTS {};", kind, quote_identifier(name))}));
    drop.position = statement.position;
    drops.push_back(std::move(drop));
  }
  return drops;
}

Json status_entity(const Statement& statement, const Applied& applied, const std::string& query_id,
                   std::int64_t sequence) {
  const Json status = Json::object(
      {{"status", "SUCCESS"}, {"message", applied.message}, {"queryId", query_id.empty() ? Json() : Json(query_id)}});
  Json json =
      entity("currentStatus", statement,
             {{"commandId", command_id(statement)}, {"commandStatus", status}, {"commandSequenceNumber", sequence}});
  for (const std::string& warning : applied.warnings) json.find("warnings")->push(Json::object({{"message", warning}}));
  return json;
}

SqlResult<void> check_server_may_run(const Session& session, const PersistentQuery& query) {
  // With such a setting, queries do not run as the server's user.
  const auto is_login = [](const auto& setting) {
    return setting.first.contains(".sasl.") || setting.first.contains(".ssl.");
  };
  if (session.user->acts_as_service() || std::ranges::any_of(session.backend.settings.streams, is_login)) return {};
  const auto missing = services::find_missing_own_right(session.backend.context, permissions_of(query));
  if (!missing) return {};
  return denied(fmt::format("The query would run as the SQL server's own user. {}.", *missing));
}

std::string command_id(const Statement& statement) {
  const Kind kind = statement.kind;
  if (controls_queries(kind)) {
    const char* verb = kind == Kind::pause ? "pause" : "resume";
    return fmt::format("{}/{}/execute", kind == Kind::terminate ? "terminate" : verb,
                       statement.all ? "ALL" : statement.name);
  }
  if (kind == Kind::alter_system) return fmt::format("cluster/{}/alter", statement.name);
  const char* type = statement.source_kind == SourceKind::table ? "table" : "stream";
  if (kind == Kind::create_type || kind == Kind::drop_type) type = "type";
  if (changes_function(kind)) type = "function";
  if (changes_view(kind)) type = "view";
  if (changes_index(kind)) type = "index";
  if (changes_schema(kind)) type = "schema";
  if (changes_database(kind)) type = "source";
  constexpr Kind dropping[] = {Kind::drop_source, Kind::drop_type,     Kind::drop_function, Kind::drop_view,
                               Kind::drop_schema, Kind::drop_database, Kind::drop_index};
  const char* action = std::ranges::count(dropping, kind) > 0 ? "drop" : "create";
  if (kind == Kind::alter_source || kind == Kind::rename_view) action = "alter";
  return fmt::format("{}/`{}`/{}", type, statement.name, action);
}

SqlResult<void> describe_new_query(Clients& clients, const PersistentQuery& query, Submission& submission) {
  // So that it sees every record that is written after its statement has returned, however late it starts.
  StartPositions ends;
  const Properties properties = with_default_start(query.properties, *query.target);
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    if (query.kind == PersistentQuery::Kind::source_table) continue;
    const bool reads_all = reads_from_beginning(*source, properties);
    // A later lookup must find out whether the streams still have all that went into a table.
    if (reads_all && (source->kind == SourceKind::table || query.target->kind == SourceKind::stream)) continue;
    HW_ASSIGN(StartPositions found, clients.end_of(source->topic, reads_all ? kafka::earliest : kafka::latest));
    ends.merge(found);
  }
  for (const auto& [partition, start] : ends)
    if (start.offset != 0)
      submission.command.starts.push_back({partition.topic, partition.index, start.offset, start.topic_id});
  if (query.kind == PersistentQuery::Kind::create_as_select && query.target->kind == SourceKind::table) {
    if (const auto facts = clients.admin().describe_topic(query.target->topic)) submission.result_topic_id = facts->id;
  }
  return {};
}

SqlResult<Applied> validate_command(const Session& session, const Statement& statement, Engine& engine,
                                    ClusterEnvironment& environment) {
  if (!statement.all) {
    HW_ASSIGN(const std::vector<Statement> drops, dependent_drops(session, statement, engine));
    for (const Statement& drop : drops) HW_TRY(validate_one(session, drop, engine, environment));
    HW_ASSIGN(const Statement resolved, with_query_id(session, statement, engine));
    HW_ASSIGN(Validated valid, validate_one(session, resolved, engine, environment));
    return std::move(valid.applied);
  }
  HW_ASSIGN(const std::vector<Statement> parts, narrow_all(session, statement, engine));
  for (const Statement& part : parts) HW_TRY(validate_one(session, part, engine, environment));
  return result_of_all(statement);
}

SqlResult<Json> run_command(Session& session, const Statement& statement) {
  if (statement.cascades) return run_cascade(session, statement);
  if (!statement.all) {
    HW_ASSIGN(const Statement resolved, with_query_id(session, statement, session.engine()));
    HW_ASSIGN(Json result, run_one(session, resolved));
    HW_TRY(check_not_held(session, resolved, session.engine()));
    return result;
  }
  HW_ASSIGN(const std::vector<Statement> parts, narrow_all(session, statement, session.engine()));
  for (const Statement& part : parts) {
    const SqlResult<Json> result = run_one(session, part);
    // Another request may have terminated the query meanwhile.
    if (!result && (part.all || session.backend.commands.state()->engine.queries().contains(part.name))) return result;
  }
  if (statement.kind == Kind::terminate) {
    for (const OpenQueryPtr& push : session.backend.open_queries.push_queries()) {
      HW_ASSIGN(const bool may_close, is_granted(check_may_close(session, *push)));
      if (may_close) push->close();
    }
  }
  HW_ASSIGN(const Applied applied, result_of_all(statement));
  return status_entity(statement, applied, "", session.state->sequence);
}

}  // namespace highwater::sql
