#include "sql/engine/engine.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/catalog/database_source.h"
#include "sql/engine/captured_types.h"
#include "sql/engine/compatibility.h"
#include "sql/engine/definitions.h"
#include "sql/engine/function_definition.h"
#include "sql/engine/lookups.h"
#include "sql/engine/rebuild.h"
#include "sql/engine/shared_tables.h"
#include "sql/engine/source_rules.h"
#include "sql/engine/with_clause.h"
#include "sql/execution/topology.h"
#include "sql/plan/shared_topics.h"
#include "sql/plan/step_order.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_query_id_bytes = 120;  // it is part of topic and directory names

bool is_id_character(char c) { return (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-'; }

// ALTER ... SET, which changes no plan.
bool sets_error_rule(const Statement& statement) {
  return statement.kind == StatementKind::alter_source && !statement.properties.empty();
}

// The statements of the source keep only the last one of these.
SqlResult<SourcePtr> with_error_rule(const Source& existing, const Statement& statement) {
  HW_ASSIGN(const WithClause with, WithClause::read(statement));
  const auto source = std::make_shared<Source>(existing);
  source->skips_errors = upper_case(with.text("ON_ERROR")) == "SKIP";
  source->statement.clear();
  for (const StatementText& text : split_statements(existing.statement))
    if (const SqlResult<Statement> earlier = parse_statement(text); !earlier || !sets_error_rule(*earlier))
      source->statement.append(text.text).append("\n");
  source->statement += statement.text;
  return source;
}

bool defines_source(const Statement& statement) {
  return statement.kind == StatementKind::create_source || statement.kind == StatementKind::create_as_select ||
         (statement.kind == StatementKind::alter_source && !sets_error_rule(statement));
}

bool starts_query(const Statement& statement, const Command& command) {
  if (statement.kind == StatementKind::create_view) return false;
  return statement.query || command.shares_rows || (statement.read_only && statement.source_kind == SourceKind::table);
}

void make_replacing(Statement& statement) {
  statement.or_replace = true;
  statement.conditional = false;
}

std::string kind_word(SourceKind kind) { return kind == SourceKind::stream ? "Stream" : "Table"; }

// The tables of CREATE SOURCE have a limit of their own.
SqlResult<void> check_query_limit(const Statement& statement, const Engine& engine, const Properties& properties) {
  const auto counts = [&](const std::string& target) { return source_of_table(engine.catalog(), target) == nullptr; };
  if (!counts(statement.name)) return {};
  std::size_t count = 1;
  for (const auto& [id, query] : engine.queries()) count += counts(query.target->name) ? 1U : 0U;
  const auto limit = whole_number<std::size_t>(property_or(properties, "ksql.query.persistent.active.limit", "1000"));
  if (!limit) return invalid("ksql.query.persistent.active.limit must be a whole number.");
  if (count <= *limit) return {};
  return invalid(fmt::format(
      "At most {} persistent queries may run. Terminate one, or raise ksql.query.persistent.active.limit.", *limit));
}

// Lets `query` go on with the state of `running`. `number` is that of the command.
SqlResult<void> take_over(const PersistentQuery& running, const Command& command, std::uint64_t number,
                          PersistentQuery& query) {
  const std::set<std::string> redefined = redefined_functions(running.functions, query.functions);
  HW_TRY(check_upgrade(*running.plan, *query.plan, redefined));
  const bool is_revised =
      !command.layout.lacks_revisions && changes_stored_results(*running.plan, *query.plan, redefined);
  const auto revised = std::make_shared<Plan>(*query.plan);
  revised->revision = is_revised ? number : running.plan->revision;
  query.plan = revised;
  query.sequence = running.sequence;
  query.paused = running.paused;
  query.topic_ids = running.topic_ids;
  query.expired = running.expired;
  query.stage = running.stage;
  query.predecessor = running.predecessor;
  query.is_replaced = running.is_replaced || !redefined.empty() ||
                      to_sql(running.plan->analysis.query) != to_sql(query.plan->analysis.query) ||
                      running.plan->text() != query.plan->text();
  return {};
}

// For the earlier rows that a replacement in place leaves as they are.
std::string earlier_rows_warning(const PersistentQuery& running, const PersistentQuery& query) {
  const std::string name = quote_identifier(query.target->name);
  if (stores_shorter_rows(*running.plan, *query.plan->analysis.sources[0].source))
    return fmt::format("{} cannot be recomputed, so its earlier rows have NULL for its source's new columns.", name);
  if (query.target->is_view && query.target->kind == SourceKind::stream && running.plan->text() != query.plan->text())
    return fmt::format("{} is a stream, so its earlier rows stay as they are.", name);
  return {};
}

template <class T>
SqlResult<T> located(SqlResult<T> result, Position position) {
  if (!result && result.error().position.line == 0) result.error().position = position;
  return result;
}

}  // namespace

Json layout_to_json(const StateLayout& layout) {
  Json names = Json::array();
  for (const auto& [name, fact] : layout_facts)
    if (layout.*fact) names.push(name);
  return names;
}

Json Command::to_json() const {
  Json json = Json::object({{"format", format}, {"statement", statement}, {"queryId", query_id}});
  Json& stored = json.add("properties", Json::object());
  for (const auto& [name, value] : properties) stored.add(name, value);
  if (source) json.add("source", source_to_json(*source));
  if (!user.empty()) json.add("user", user);
  if (!grants.is_null()) json.add(grants["grants"].size() > 0 ? "grants" : "ownerAccount", grants);
  if (!partitions.empty()) {
    Json& counts = json.add("partitions", Json::object());
    for (const auto& [name, count] : partitions) counts.add(name, count);
  }
  if (replaces) json.add("replaces", true);
  if (!java_partitioned.empty()) {
    Json& topics = json.add("javaPartitioned", Json::array());
    for (const std::string& topic : java_partitioned) topics.push(topic);
  }
  if (!lookups.empty()) {
    Json& modes = json.add("lookups", Json::object());
    for (const auto& [name, mode] : lookups) modes.add(name, mode == LookupMode::complete ? "complete" : "recomputed");
  }
  Json& offsets = json.add("startOffsets", Json::array());
  for (const ReadStart& start : starts)
    offsets.push(Json::array({start.topic, start.partition, start.offset, start.topic_id}));
  if (!topic_ids.empty()) {
    Json& ids = json.add("topicIds", Json::object());
    for (const auto& [topic, id] : topic_ids) ids.add(topic, id);
  }
  if (!routes.empty()) {
    Json& by_topic = json.add("routes", Json::object());
    for (const auto& [topic, partitioner] : routes) by_topic.add(topic, partitioner);
  }
  if (!expired.empty()) {
    Json& topics = json.add("expiredTopics", Json::array());
    for (const std::string& topic : expired) topics.push(topic);
  }
  if (layout != StateLayout()) json.add("layout", layout_to_json(layout));
  if (keeps_layout) json.add("keepsLayout", true);
  if (changes_owner) json.add("changesOwner", true);
  if (rebuilds) json.add("rebuilds", true);
  if (renews) json.add("renews", true);
  if (follows_tables) json.add("followsTables", true);
  if (shares_rows) json.add("sharesRows", true);
  if (stage) json.add("stage", stage == QueryStage::live ? "live" : "publishing");
  return json;
}

SqlResult<Command> Command::from_json(const Json& json) {
  if (json["format"].as_int() != format)
    return invalid("The command was written by a newer release or another product.");
  Command command{.statement = json["statement"].text(),
                  .query_id = json["queryId"].text(),
                  .user = json["user"].text(),
                  .grants = json[json.contains("grants") ? "grants" : "ownerAccount"],
                  .replaces = json["replaces"] == Json(true),
                  .keeps_layout = json["keepsLayout"] == Json(true),
                  .changes_owner = json["changesOwner"] == Json(true),
                  .rebuilds = json["rebuilds"] == Json(true),
                  .renews = json["renews"] == Json(true),
                  .follows_tables = json["followsTables"] == Json(true),
                  .shares_rows = json["sharesRows"] == Json(true)};
  for (const auto& [name, fact] : layout_facts)
    command.layout.*fact = std::ranges::count(json["layout"].items(), Json(name)) > 0;
  if (json.contains("stage"))
    command.stage = json["stage"].text() == "live" ? QueryStage::live : QueryStage::publishing;
  for (const auto& [topic, id] : json["topicIds"].members()) command.topic_ids[topic] = id.text();
  for (const auto& [topic, partitioner] : json["routes"].members()) command.routes[topic] = partitioner.text();
  for (const Json::Member& member : json["properties"].members()) command.properties[member.key] = member.value.text();
  for (const auto& [name, count] : json["partitions"].members())
    command.partitions[name] = static_cast<std::int32_t>(count.as_int().value_or(1));
  for (const auto& [name, mode] : json["lookups"].members())
    command.lookups[name] = mode.text() == "complete" ? LookupMode::complete : LookupMode::recomputed;
  for (const Json& topic : json["javaPartitioned"].items()) command.java_partitioned.insert(topic.text());
  for (const Json& topic : json["expiredTopics"].items()) command.expired.insert(topic.text());
  for (const Json& start : json["startOffsets"].items()) {
    command.starts.push_back({start.at(0).text(), static_cast<std::int32_t>(start.at(1).as_int().value_or(0)),
                              start.at(2).as_int().value_or(0), start.at(3).text()});
  }
  if (json.contains("source")) {
    HW_ASSIGN(Source stored, source_from_json(json["source"]));
    command.source = std::make_shared<Source>(std::move(stored));
  }
  return command;
}

bool is_command(StatementKind kind) {
  return kind <= StatementKind::alter_system && kind != StatementKind::insert_values &&
         kind != StatementKind::delete_rows;
}

bool changes_function(StatementKind kind) {
  return kind == StatementKind::create_function || kind == StatementKind::drop_function;
}

bool changes_view(StatementKind kind) {
  return kind >= StatementKind::create_view && kind <= StatementKind::rename_view;
}

bool changes_schema(StatementKind kind) {
  return kind == StatementKind::create_schema || kind == StatementKind::drop_schema;
}

bool changes_database(StatementKind kind) {
  return kind == StatementKind::create_database || kind == StatementKind::drop_database;
}

bool changes_index(StatementKind kind) {
  return kind == StatementKind::create_index || kind == StatementKind::drop_index;
}

bool controls_queries(StatementKind kind) {
  return kind == StatementKind::terminate || kind == StatementKind::pause || kind == StatementKind::resume;
}

bool names_source(StatementKind kind) {
  return kind <= StatementKind::alter_source || kind == StatementKind::describe_source;
}

std::vector<std::string> PersistentQuery::topics() const {
  std::vector<std::string> all;
  for (const auto& [alias, source] : plan->analysis.sources) all.push_back(source->topic);
  if (target) all.push_back(target->topic);
  return all;
}

const PersistentQuery* Engine::query_of(const std::string& source) const {
  for (const auto& [id, query] : queries_) {
    if (query.kind != PersistentQuery::Kind::insert && query.target->name == source) return &query;
  }
  return nullptr;
}

SqlResult<std::string> Engine::choose_query_id(const Statement& statement) const {
  if (statement.kind == StatementKind::insert_select) {
    HW_ASSIGN(const WithClause with, WithClause::read(statement));
    std::string id = upper_case(with.text("QUERY_ID"));
    if (id.empty()) return fmt::format("INSERTQUERY_{}", applied_);
    const bool generated =
        id.starts_with("INSERTQUERY_") || id.starts_with("CSAS_") || id.starts_with("CTAS_") || id.starts_with("CST_");
    if (!generated && id != "ALL" && id.size() <= max_query_id_bytes && std::ranges::all_of(id, is_id_character))
      return id;
    return invalid(
        fmt::format("QUERY_ID takes up to {} letters, digits, '_' and '-', and must not look like a generated id.",
                    max_query_id_bytes),
        with.position("QUERY_ID"));
  }
  if (const PersistentQuery* running = query_of(statement.name)) return running->id;
  std::string name = upper_case(statement.name.substr(0, max_query_id_bytes));
  std::erase_if(name, [](char c) { return !is_id_character(c); });
  const char* prefix = statement.source_kind == SourceKind::table ? "CTAS" : "CSAS";
  return fmt::format("{}_{}_{}", statement.query ? prefix : "CST", name, applied_);
}

SqlResult<PartitionCounts> changed_partitions(const Query& query, const Catalog& catalog, Environment& environment) {
  std::set<std::string> names;
  for (const Relation& relation : named_sources(query)) names.insert(relation.name);
  PartitionCounts counts;
  for (const std::string& name : names) {
    const SourcePtr source = catalog.find_source(name);
    if (!source) continue;
    HW_ASSIGN(const auto topic, environment.describe_topic(source->topic));
    if (topic && topic->partitions != source->partitions) counts[name] = topic->partitions;
  }
  return counts;
}

// A replacement keeps the counts by which the query's repartition topics were created.
SqlResult<PartitionCounts> Engine::choose_partitions(const Statement& statement, const Command& command,
                                                     Environment& environment) const {
  if (!statement.query || !starts_query(statement, command)) return PartitionCounts();
  const PersistentQuery* running = statement.or_replace ? query_of(statement.name) : nullptr;
  if (const auto named = queries_.find(command.query_id); named != queries_.end()) running = &named->second;
  if (running == nullptr || command.rebuilds)
    return changed_partitions(*statement.query, latest_catalog(), environment);
  PartitionCounts counts;
  for (const auto& [alias, source] : running->plan->analysis.sources) {
    const SourcePtr declared = latest_source(source->name);
    if (declared && declared->partitions != source->partitions) counts[source->name] = source->partitions;
  }
  return counts;
}

SqlResult<Command> Engine::prepare(const Statement& statement, const Properties& properties, Environment& environment,
                                   Effects effects) const {
  return choose_replacement({.statement = statement.text, .properties = properties}, statement, environment, effects);
}

SqlResult<Command> Engine::prepare_replacement(Statement statement, const std::string& query_id,
                                               const Properties& properties, Environment& environment,
                                               Effects effects) const {
  make_replacing(statement);
  return choose_replacement(
      {.statement = statement.text, .properties = properties, .query_id = query_id, .replaces = true}, statement,
      environment, effects);
}

SqlResult<void> Engine::check_new_name(const Statement& statement) const {
  const auto check_room = [&](const auto& defined, std::size_t limit, std::string_view plural) -> SqlResult<void> {
    if (defined.size() < limit || defined.contains(statement.name)) return {};
    return invalid(fmt::format("There may be at most {} {}. Drop one first.", limit, plural), statement.position);
  };
  if ((defines_source(statement) || statement.kind == StatementKind::create_view) &&
      catalog_.indexes.contains(statement.name))
    return invalid(ErrorCause::duplicate_source, quote_identifier(statement.name) + " is the name of an index.",
                   statement.position);
  if (defines_source(statement)) return check_room(catalog_.sources, max_sources, "streams and tables");
  if (statement.kind == StatementKind::create_view) return check_room(catalog_.views, max_plain_views, "plain views");
  if (statement.kind == StatementKind::create_schema) return check_room(catalog_.schemas, max_schemas, "schemas");
  if (statement.kind == StatementKind::create_type) return check_room(catalog_.types, max_custom_types, "custom types");
  if (!changes_function(statement.kind) || catalog_.functions.contains(statement.name)) return {};
  if (is_reserved_function(statement.name) || statement.name == "MAP" || statement.name == "STRUCT")
    return invalid(statement.name + " is a built-in function.", statement.position);
  if (statement.kind == StatementKind::drop_function) return {};
  return check_room(catalog_.functions, max_defined_functions, "defined functions");
}

SqlResult<Command> Engine::complete(Command command, const Statement& parsed, Environment& environment, Effects effects,
                                    ViewTopic topic) const {
  HW_ASSIGN(const Statement statement, with_current_views(parsed, command));
  HW_TRY(check_new_name(statement));
  const Properties& properties = command.properties;
  std::optional<Definition> definition;
  if (statement.or_replace && property_or(properties, "ksql.create.or.replace.enabled", "") == "false")
    return invalid("ksql.create.or.replace.enabled is false.", statement.position);
  if (defines_source(statement) && statement.conditional && catalog_.has_relation(statement.name)) return command;
  command.shares_rows = may_share_rows(statement, *this, environment);
  HW_ASSIGN(command.partitions, choose_partitions(statement, command, environment));
  if (starts_query(statement, command) && command.query_id.empty()) {
    HW_ASSIGN(command.query_id, choose_query_id(statement));
    if (!queries_.contains(command.query_id)) HW_TRY(check_query_limit(statement, *this, properties));
  }
  if (command.renews && !statement.query) {
    // Inferred columns stay as they are.
    const auto source = std::make_shared<Source>(*described_source(statement.name));
    HW_ASSIGN(const auto settings, environment.describe_topic(source->topic));
    if (settings) source->partitions = settings->partitions;
    if (source->has_envelope && source->described.empty())
      HW_TRY(add_database_types(*source, latest_source(statement.name).get(), environment));
    command.source = source;
  } else if (defines_source(statement)) {
    const Catalog current = catalog_for(command);
    const DefinitionContext context{current,
                                    properties,
                                    environment,
                                    effects,
                                    layout_for(command),
                                    command.follows_tables,
                                    topic == ViewTopic::other};
    HW_ASSIGN(definition, located(define(statement, context), statement.position));
    command.source = std::make_shared<Source>(definition->source);
  }
  // Nothing is created for a command that could not be read back and applied.
  HW_ASSIGN(const Command stored, Command::from_json(command.to_json()));
  Engine changed = *this;
  HW_TRY(located(changed.dispatch(statement, stored), statement.position));
  if (const auto started = changed.queries_.find(command.query_id); started != changed.queries_.end()) {
    const bool has_new_state = command.rebuilds || !queries_.contains(command.query_id);
    note_collation_versions(started->second.latest(), has_new_state ? nullptr : &queries_.at(command.query_id),
                            command);
    if (has_new_state)
      HW_TRY(located(describe_new_state(*started->second.latest().plan, environment, effects, command),
                     statement.position));
    if (defines_source(statement) && (started->second.is_replaced || has_new_state))
      HW_TRY(located(check_not_recomputed(statement.name, *this), statement.position));
  }
  if (definition && effects == Effects::perform) {
    HW_TRY(located(create_resources(*definition, environment), statement.position));
    command.source = std::make_shared<Source>(definition->source);
  }
  command.properties.erase(std::string(accept_loss_property));
  return command;
}

SqlResult<void> Engine::describe_new_state(const Plan& plan, Environment& environment, Effects effects,
                                           Command& command) const {
  const auto is_result = [this](const std::string& topic) {
    return std::ranges::any_of(queries_, [&](const auto& entry) {
      return entry.second.kind != PersistentQuery::Kind::source_table && entry.second.target->topic == topic;
    });
  };
  HW_TRY(check_shared_results(plan, is_result));
  HW_TRY(command.rebuilds ? check_rebuild(plan, environment, command) : check_history(plan, environment, command));
  if (effects == Effects::perform) note_topic_ids(plan, environment, command);
  // A rebuild may follow added partitions, which have moved keys.
  if (effects == Effects::perform && !command.rebuilds)
    command.java_partitioned = find_java_partitioned(plan, environment);
  const Properties properties =
      command.source ? with_default_start(command.properties, *command.source) : command.properties;
  HW_ASSIGN(command.lookups, choose_lookup_modes(plan, QueryUse::persistent, properties, *this, environment));
  return {};
}

// A query would go on with NULL for a column that is gone.
SqlResult<void> Engine::check_readers(const Source& replacement) const {
  for (const auto& [id, query] : queries_) {
    for (const PlanPtr& plan : {query.plan, query.latest().plan})
      for (const Column& column : columns_read(*plan, replacement.name))
        if (replacement.find(column.name) == nullptr)
          return invalid(
              fmt::format("Cannot remove {0} from {1} while a query reads it. DESCRIBE {1} EXTENDED lists the queries.",
                          quote_identifier(column.name), quote_identifier(replacement.name)));
  }
  return {};
}

std::vector<std::string> Engine::topics_named_by(const Statement& statement) const {
  if (const auto found = queries_.find(statement.name); controls_queries(statement.kind) && found != queries_.end())
    return found->second.topics();
  if (const SourcePtr source = catalog_.find_source(statement.name); source && names_source(statement.kind))
    return {source->topic};
  return {};
}

SqlResult<Applied> Engine::apply(const Command& command) {
  const bool had_indexes = !catalog_.indexes.empty();
  SqlResult<Applied> applied = apply_command(command);
  if (had_indexes || !catalog_.indexes.empty()) follow_indexes();
  // A new source or query outdates nothing.
  if (command.statement.empty() || command.rebuilds || !applied || applied->replaces) note_table_changes();
  return applied;
}

SqlResult<Applied> Engine::apply_command(const Command& command) {
  if (command.changes_owner) return change_owner(command);
  if (command.stage) return advance(command);
  if (!command.routes.empty()) return add_routes(command);
  if (command.statement.empty() && command.source) return change_table(*command.source);
  const std::optional<Catalog> planned =
      command.query_id.empty() || catalog_.views.empty() ? std::nullopt : std::optional(catalog_for(command));
  HW_ASSIGN(Statement statement,
            parse_statement({command.statement}, nullptr, (planned ? *planned : catalog_).view_lookup()));
  if (command.replaces) make_replacing(statement);
  std::vector<std::string> topics = topics_named_by(statement);
  SqlResult<Applied> result = dispatch(statement, command);
  // The numbers of commands name the state of later queries, so one that fails must not shift them.
  ++applied_;
  HW_ASSIGN(Applied applied, std::move(result));
  if (command.source) topics = {command.source->topic};
  if (const auto started = queries_.find(command.query_id); started != queries_.end())
    topics = started->second.latest().topics();
  applied.topics = std::move(topics);
  applied.replaces = statement.or_replace || statement.kind == StatementKind::drop_source;
  return applied;
}

SqlResult<Applied> Engine::dispatch(const Statement& statement, const Command& command) {
  const StatementKind kind = statement.kind;
  if (!is_command(kind)) return invalid("This statement does not change the catalog.");
  if (defines_source(statement)) return define_source(statement, command);
  if (sets_error_rule(statement)) {
    HW_TRY(require_source_of_kind(statement, catalog_));
    for (auto* sources : {&catalog_.sources, &next_sources_}) {
      const auto found = sources->find(statement.name);
      if (found == sources->end()) continue;
      HW_ASSIGN(found->second, with_error_rule(*found->second, statement));
    }
    return Applied{fmt::format("{} altered.", quote_identifier(statement.name))};
  }
  if (kind == StatementKind::drop_source) return drop_source(statement);
  if (kind == StatementKind::create_type || kind == StatementKind::drop_type) return change_type(statement, command);
  if (changes_function(kind)) return change_function(statement, command);
  if (kind == StatementKind::create_view) return define_view(statement, command);
  if (kind == StatementKind::drop_view) return drop_view(statement);
  if (kind == StatementKind::rename_view) return rename_view(statement);
  if (changes_schema(kind)) return change_schema(statement, command);
  if (changes_index(kind)) return kind == StatementKind::create_index ? create_index(statement) : drop_index(statement);
  if (kind == StatementKind::create_database) return create_database(statement, command);
  if (kind == StatementKind::drop_database) return drop_database(statement, command);
  if (kind == StatementKind::insert_select) {
    HW_ASSIGN(const SourcePtr target, catalog_.require_source(statement.name, statement.position));
    HW_TRY(check_insert_target(*target));
    HW_ASSIGN(Applied applied, start_query(statement, command, target));
    // Later readers must allow for the old timestamps of each writer.
    const auto written = std::make_shared<Source>(*target);
    const Plan& plan = *queries_.at(command.query_id).plan;
    written->disorder = std::max(target->disorder, result_timing(plan).disorder);
    std::erase_if(written->time_columns, [&](const std::string& name) { return !plan.time_columns.contains(name); });
    catalog_.sources[written->name] = written;
    return applied;
  }
  if (kind != StatementKind::alter_system) return control_queries(statement);
  system_properties_[statement.name] = statement.value;
  return Applied{fmt::format("System property {} was set to {}.", statement.name, statement.value)};
}

SqlResult<Applied> Engine::define_source(const Statement& statement, const Command& command) {
  const SourcePtr existing = catalog_.find_source(statement.name);
  const bool alters = statement.kind == StatementKind::alter_source;
  HW_TRY(check_schema_exists(statement));
  if (catalog_.views.contains(statement.name)) {
    const std::string text = fmt::format("The plain view {} already exists.", quote_identifier(statement.name));
    if (statement.conditional) return Applied{.message = text, .changed = false};
    return invalid(ErrorCause::duplicate_source, text + " Drop it first.");
  }
  if (existing && !alters && (statement.conditional || !statement.or_replace)) {
    const std::string text =
        fmt::format("{} {} already exists.", kind_word(existing->kind), quote_identifier(statement.name));
    // ksqlDB's Java client recognizes the warning by its first two words.
    if (statement.conditional)
      return Applied{.message = "Cannot add the stream or table again, so nothing was changed. " + text,
                     .changed = false};
    return invalid(ErrorCause::duplicate_source, text + " Drop it, or use CREATE OR REPLACE.");
  }
  if (!command.source)
    return invalid("The command lacks the definition of the stream or table that it creates or alters.");
  const auto source = std::make_shared<Source>(*command.source);
  source->statement = alters && existing ? existing->statement + "\n" + statement.text : statement.text;
  if (existing && command.renews) source->skips_errors = existing->skips_errors;
  if (existing && command.renews && !statement.query) source->statement = latest_source(statement.name)->statement;
  HW_TRY(check_source(*source));
  if (existing) HW_TRY(check_replacement(*existing, *source, FollowsTables{command.follows_tables}));
  if (existing && existing->is_view) HW_TRY(check_readers(*source));
  source->disorder = existing ? existing->disorder : 0;
  source->order = existing ? existing->order : RowOrder::by_time;
  Applied applied{kind_word(source->kind) + (alters ? " " + source->name + " altered." : " created")};
  if (starts_query(statement, command)) {
    const std::string message = applied.message;
    HW_ASSIGN(applied, start_query(statement, command, source));
    if (!statement.query && !statement.read_only) applied.message = message;
    const Plan& plan = *queries_.at(command.query_id).latest().plan;
    source->window_lifetime = plan.window_lifetime;
    const ResultTiming timing = result_timing(plan);
    source->disorder = std::max(source->disorder, timing.disorder);
    source->order = std::max(source->order, timing.order);
    source->is_final = has_final_rows(plan);
    source->time_columns = plan.time_columns;
    if (existing)
      std::erase_if(source->time_columns,
                    [&](const std::string& name) { return !existing->time_columns.contains(name); });
    source->skips_versions = (lacks_versions(plan) && plan.published_as.empty()) ||
                             (existing && existing->skips_versions) || (command.rebuilds && source->derived);
  } else if (const PersistentQuery* writer = query_of(source->name)) {
    return invalid(fmt::format("Query {} defines this source. Use CREATE OR REPLACE ... AS SELECT.", writer->id));
  }
  if (source->has_envelope) applied.warnings = captured_table_warnings(*source);
  if (!existing && source->derived && !source->topic.ends_with(source->name) &&
      std::ranges::count(statement.properties, "KAFKA_TOPIC", &WithProperty::name) == 0)
    applied.warnings.push_back(
        fmt::format("{} writes to topic '{}', because the topic of its name has the rows of a renamed or dropped view.",
                    quote_identifier(source->name), source->topic));
  ended_views_.erase(source->name);
  next_sources_.erase(source->name);
  described_.erase(source->name);
  (command.rebuilds ? next_sources_ : catalog_.sources)[source->name] = source;
  source_owners_.emplace(source->name, command.user);
  if (existing && source->has_envelope && !command.rebuilds) rebind_views(source->name);
  return applied;
}

// The command that created a query's state decides about its layout.
StateLayout Engine::layout_for(const Command& command) const {
  const auto found = queries_.find(command.query_id);
  if (found == queries_.end() || (command.rebuilds && !command.keeps_layout)) return command.layout;
  return (command.rebuilds ? found->second.latest() : found->second).plan->rules.layout;
}

SqlResult<Applied> Engine::start_query(const Statement& statement, const Command& command, const SourcePtr& target) {
  PersistentQuery query{.id = command.query_id,
                        .statement = statement.text,
                        .properties = command.properties,
                        .target = target,
                        .sequence = applied_,
                        .creator = command.user,
                        .grants = command.grants,
                        .topic_ids = command.topic_ids,
                        .expired = command.expired};
  if (statement.kind == StatementKind::insert_select) query.kind = PersistentQuery::Kind::insert;
  for (const NameUse& input : statement.inputs) query.inputs.insert(input.name);
  if (statement.query) {
    const Catalog current = catalog_for(command);
    HW_ASSIGN(query.plan, plan_query(*statement.query, current, command.properties, QueryUse::persistent, target.get(),
                                     layout_for(command)));
    HW_ASSIGN(query.plan, with_lookups(*query.plan, command));
    HW_TRY(check_sink(*query.plan, *target));
    query.functions = functions_called_by(*statement.query, current);
    query.types = types_named_in(statement.text, current);
  } else {
    query.kind = PersistentQuery::Kind::source_table;
    HW_ASSIGN(query.plan, plan_source_table(target, command.properties, layout_for(command)));
    HW_ASSIGN(query.plan, with_lookups(*query.plan, command));
  }
  const auto running = queries_.find(query.id);
  HW_TRY(
      share_rows(query, running != queries_.end() && !command.rebuilds ? &running->second : nullptr, command, *this));
  // A renewal repeats the statement.
  if (statement.kind == StatementKind::alter_source && running != queries_.end())
    query.statement = running->second.latest().statement;
  Applied applied{.message = "Created query with ID " + command.query_id, .warnings = query.plan->warnings()};
  for (std::string& warning : captured_input_warnings(*query.plan)) applied.warnings.push_back(std::move(warning));
  for (const std::string& topic : command.expired)
    applied.warnings.push_back(
        fmt::format("{} does not include the records that expired or were removed from topic '{}'.",
                    quote_identifier(target->name), topic));
  if (running == queries_.end() && command.rebuilds) return invalid(fmt::format("Unknown query id {}.", query.id));
  if (running != queries_.end() && !command.rebuilds) {
    if (!statement.or_replace) return invalid(fmt::format("A query with the id {} already exists.", query.id));
    HW_TRY(take_over(running->second, command, applied_, query));
    if (std::string warning = earlier_rows_warning(running->second, query); !warning.empty())
      applied.warnings.push_back(std::move(warning));
  }
  ask_for_versions(*query.plan, command.lookups);
  if (command.rebuilds) {
    query.stage = QueryStage::building;
    running->second.successor = std::make_shared<PersistentQuery>(std::move(query));
  } else {
    queries_[command.query_id] = std::move(query);
  }
  return applied;
}

SqlResult<Applied> Engine::drop_source(const Statement& statement) {
  if (catalog_.views.contains(statement.name))
    return invalid(fmt::format("{} is a plain view. Use DROP VIEW.", quote_identifier(statement.name)));
  if (statement.conditional && !catalog_.find_source(statement.name)) {
    return Applied{.message = fmt::format("Source `{}` does not exist.", statement.name), .changed = false};
  }
  HW_ASSIGN(const SourcePtr source, require_source_of_kind(statement, catalog_));
  const PersistentQuery* own = query_of(source->name);
  std::string users;
  for (const auto& [id, query] : queries_) {
    if (&query != own && query.uses(source->name)) users += (users.empty() ? "" : ", ") + id;
  }
  if (!users.empty())
    return invalid(
        fmt::format("Cannot drop {} while queries use it. First terminate {}.", quote_identifier(source->name), users));
  HW_TRY(check_no_view_reads(source->name));
  if (statement.delete_topic) HW_TRY(check_topic_deletion(*source, catalog_));
  if (source->is_view) note_dropped_view(*source);
  if (statement.delete_topic) catalog_.dropped_views.erase(source->topic);
  if (own != nullptr) queries_.erase(queries_.find(own->id));
  catalog_.sources.erase(source->name);
  next_sources_.erase(source->name);
  ended_views_.erase(source->name);
  source_owners_.erase(source->name);
  return Applied{.message = fmt::format("Source `{}` (topic: {}) was dropped.", source->name, source->topic),
                 .topic_to_delete = statement.delete_topic ? source : nullptr};
}

SqlResult<Applied> Engine::change_type(const Statement& statement, const Command& command) {
  const bool creates = statement.kind == StatementKind::create_type;
  if (catalog_.types.contains(statement.name) == creates) {
    const std::string text =
        fmt::format("Type {} {}.", quote_identifier(statement.name), creates ? "already exists" : "does not exist");
    if (statement.conditional) return Applied{.message = text, .changed = false};
    return invalid(creates ? text : text + suggest_key(statement.name, catalog_.types));
  }
  if (!creates) {
    catalog_.types.erase(statement.name);
    type_owners_.erase(statement.name);
    return Applied{fmt::format("Dropped type '{}'", statement.name)};
  }
  if (parse_schema("A " + statement.name)) return invalid(statement.name + " is a built-in type.");
  HW_ASSIGN(const Type type, catalog_.resolve(*statement.type));
  catalog_.types.emplace(statement.name, type);
  type_owners_.emplace(statement.name, command.user);
  return Applied{fmt::format("Registered custom type with name '{}' and SQL type {}", statement.name, type.text())};
}

SqlResult<Applied> Engine::change_function(const Statement& statement, const Command& command) {
  const std::string& name = statement.name;
  const std::string subject = "Function " + quote_identifier(name);
  const bool creates = statement.kind == StatementKind::create_function;
  const bool exists = catalog_.functions.contains(name);
  if (creates ? exists && (statement.conditional || !statement.or_replace) : !exists) {
    const std::string text = subject + (creates ? " already exists." : " does not exist.");
    if (statement.conditional) return Applied{.message = text, .changed = false};
    return invalid(text + (creates ? " Use CREATE OR REPLACE." : suggest_key(name, catalog_.functions)));
  }
  if (creates) {
    HW_ASSIGN(DefinedFunction function, define_function(statement, catalog_));
    catalog_.functions[name] = std::make_shared<DefinedFunction>(std::move(function));
    function_owners_.emplace(name, command.user);
  } else {
    catalog_.functions.erase(name);
    function_owners_.erase(name);
  }
  if (!exists) return Applied{subject + " created."};
  return Applied{fmt::format("{} {}. Existing queries and functions keep its earlier definition.", subject,
                             creates ? "replaced" : "dropped")};
}

SqlResult<PersistentQuery> Engine::require_query(const Statement& statement) const {
  if (const auto found = queries_.find(statement.name); found != queries_.end()) return found->second;
  return invalid(fmt::format("Unknown query id {}.{}", statement.name, suggest_key(statement.name, queries_)),
                 statement.position);
}

SqlResult<Applied> Engine::change_owner(const Command& command) {
  const auto found = queries_.find(command.query_id);
  if (found == queries_.end()) return invalid(fmt::format("Unknown query id {}.", command.query_id));
  PersistentQuery& query = found->second;
  if (query.successor && command.user != query.creator)
    return invalid(fmt::format(
        "Query {} is being replaced. Change its owner after the replacement has finished, or replace the query again.",
        query.id));
  if (query.kind == PersistentQuery::Kind::create_as_select && source_owner(query.target->name) == query.creator)
    source_owners_[query.target->name] = command.user;
  query.creator = command.user;
  query.grants = command.grants;
  ++query.resumes;  // it may have failed for want of a right
  ++applied_;
  return Applied{.message = fmt::format("Query {} belongs to {}.", query.id, query.creator), .topics = query.topics()};
}

SqlResult<Applied> Engine::control_queries(const Statement& statement) {
  if (!statement.all) {
    HW_ASSIGN(const PersistentQuery query, require_query(statement));
    if (query.kind == PersistentQuery::Kind::source_table)
      return invalid("The query of a source table runs until the table is dropped.");
  }
  const auto selected = [&](const auto& entry) {
    return statement.all ? entry.second.kind != PersistentQuery::Kind::source_table : entry.first == statement.name;
  };
  if (statement.kind == StatementKind::terminate) {
    for (const auto& entry : queries_)
      if (selected(entry) && entry.second.target->is_view) ended_views_[entry.second.target->name] = entry.second;
    std::erase_if(queries_, selected);
    std::erase_if(next_sources_, [this](const auto& entry) { return query_of(entry.first) == nullptr; });
    return Applied{"Query terminated."};
  }
  const bool paused = statement.kind == StatementKind::pause;
  for (auto& entry : queries_) {
    if (!selected(entry)) continue;
    entry.second.paused = paused;
    if (!paused) ++entry.second.resumes;
  }
  return Applied{paused ? "Query paused." : "Query resumed."};
}

SqlResult<PersistentQuery> Engine::explain(const Statement& statement, const Properties& properties,
                                           Environment& environment) const {
  if (!statement.inner) return require_query(statement);
  const Statement& inner = *statement.inner;
  PersistentQuery query{.statement = inner.text, .properties = properties};
  if (inner.kind == StatementKind::select) {
    HW_ASSIGN(query.plan, plan_query(*inner.query, catalog_, properties, QueryUse::push));
    return query;
  }
  HW_ASSIGN(const Command command, prepare(inner, properties, environment, Effects::skip));
  if (command.query_id.empty()) return invalid("This statement starts no query.", inner.position);
  Engine copy = *this;
  HW_TRY(copy.dispatch(inner, command));
  query = copy.queries_[command.query_id].latest();
  query.id.clear();
  return query;
}

}  // namespace highwater::sql
