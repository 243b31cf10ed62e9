#include "sql/server/source_tables.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/http/server/memory_pressure.h"
#include "service/host/owner_grants.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/server/errors.h"
#include "sql/server/statements.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds first_table_retry{200};
constexpr kafka::Milliseconds last_table_retry{10'000};

std::string schema_for(const DatabaseSource& source, const std::string& schema) {
  std::string name = schema == source.home_schema ? source.name : swap_case(swap_case(source.name) + '_' + schema);
  std::ranges::replace(name, '.', '_');
  return name;
}

// The sources that something else than their own query reads.
std::set<std::string> read_sources(const Engine& engine) {
  std::set<std::string> names;
  for (const auto& [name, view] : engine.catalog().views) names.insert(view->inputs.begin(), view->inputs.end());
  for (const auto& [id, query] : engine.queries())
    for (const PersistentQuery* version : {&query, &query.latest()})
      for (const auto& [alias, source] : version->plan->analysis.sources)
        if (query.kind != PersistentQuery::Kind::source_table) names.insert(source->name);
  return names;
}

SourceStep plan_new_table(const DatabaseSource& source, const Catalog& catalog, const std::string& topic,
                          const cdc::TableDefinition& table) {
  SourceStep step{table.schema_name + '.' + table.table_name, topic, ""};
  const std::string schema = schema_for(source, table.schema_name);
  const std::string name = swap_case(table.table_name);
  if (table.key_format.empty() || table.value_format.empty()) {
    step.problem = "SQL cannot read the format of its connector's converters.";
  } else if (!source.schemas.contains(schema)) {
    step.statement = fmt::format("CREATE SCHEMA {};", quote_identifier(schema));
  } else if (catalog.has_relation(schema + '.' + name)) {
    step.problem = "Another table has its name.";
  } else {
    step.statement = fmt::format(
        "CREATE SOURCE TABLE {}.{} WITH (KAFKA_TOPIC={}, KEY_FORMAT={}, VALUE_FORMAT={}, ENVELOPE='DEBEZIUM');",
        quote_identifier(schema), quote_identifier(name), quote_string(topic), quote_string(table.key_format),
        quote_string(table.value_format));
  }
  return step;
}

// The query is held like any other if the ACLs do not let the owner read this topic.
Json grants_for(const DatabaseSource& source, const std::string& topic) {
  if (source.grants.is_null()) return {};
  services::OwnerGrants owner = services::OwnerGrants::from_json(source.grants);
  for (services::OwnerGrants::Grant& grant : owner.grants) grant.name = topic;
  return owner.to_stored_json();
}

SqlResult<Submission> prepare_step(Backend& backend, const DatabaseSource& source, const SourceStep& step,
                                   const Engine& engine, Effects effects) {
  if (step.statement.empty()) return invalid(step.problem);
  if (const auto admitted = http::admit_new_state(0); !admitted && !step.statement.starts_with("DROP"))
    return rejected(admitted.error());
  HW_ASSIGN(const Statement statement, parse_statement({step.statement}));
  // Without its definition, the columns would be guessed.
  const DefinitionPtr definition = backend.captures.definition_of(step.topic);
  if (!definition) return unavailable("Its connector no longer describes it.");
  ClusterEnvironment environment(*backend.own_clients, backend.settings.registry,
                                 [&](const std::string&) { return definition; });
  Submission submission{command_id(statement)};
  Command& command = submission.command;
  HW_ASSIGN(command, engine.prepare(statement, with_defaults({}, engine, backend.settings), environment, effects));
  command.user = source.owner;
  if (statement.kind == StatementKind::create_schema) command.properties = {{owning_source_property, source.name}};
  if (command.query_id.empty()) return submission;
  command.grants = grants_for(source, step.topic);
  if (effects == Effects::perform) HW_TRY(choose_guarantee(command, engine, backend.settings));
  return submission;
}

}  // namespace

std::vector<SourceStep> plan_source_tables(const DatabaseSource& source, const Engine& engine,
                                           const std::map<std::string, DefinitionPtr>& definitions) {
  std::vector<SourceStep> steps;
  if (source.is_dropped) return steps;
  std::map<std::string, SourcePtr> tables;
  for (const SourcePtr& table : tables_of(source, engine.catalog())) tables[table->topic] = table;
  std::size_t count = tables.size();
  std::optional<std::set<std::string>> read;
  for (const auto& [topic, definition] : definitions) {
    const cdc::TableDefinition& table = definition->table;
    const auto known = tables.find(topic);
    if (table.connector != source.connector || !topic.starts_with(source.prefix + '.') ||
        table.is_dropped != (known != tables.end()))
      continue;
    if (table.is_dropped) {
      if (!read) read = read_sources(engine);
      const std::string& name = known->second->name;
      if (!read->contains(name)) steps.push_back({name, topic, fmt::format("DROP TABLE {};", quote_identifier(name))});
      continue;
    }
    SourceStep& step = steps.emplace_back(plan_new_table(source, engine.catalog(), topic, table));
    if (++count <= max_tables_per_source) continue;
    step.statement.clear();
    step.problem = fmt::format("A source may have at most {} tables.", max_tables_per_source);
  }
  return steps;
}

std::map<std::string, std::string> find_missing_tables(Backend& backend, const DatabaseSource& source,
                                                       const Engine& engine) {
  constexpr std::size_t max_checked = 20;
  std::map<std::string, std::string> missing;
  for (const SourceStep& step : plan_source_tables(source, engine, backend.captures.definitions())) {
    if (step.statement.starts_with("DROP")) continue;
    std::string& problem = missing[step.topic];
    if (missing.size() > max_checked) continue;
    if (const auto prepared = prepare_step(backend, source, step, engine, Effects::skip); !prepared)
      problem = fmt::format("The table {} cannot be read. {}", step.table, prepared.error().text);
  }
  return missing;
}

SourceTables::SourceTables(Backend& backend)
    : backend_(backend), task_(backend.settings.runtime.create_task([this] { return step(); })) {
  backend.queries.on_reconciled(task_.waker());
  backend.captures.on_definitions(task_.waker());
}

void SourceTables::stop() {
  is_stopping_ = true;
  task_.stop();
}

kafka::Milliseconds SourceTables::step() {
  const LogStatePtr state = backend_.commands.state();
  const auto& sources = state->engine.catalog().databases;
  if (sources.empty() || !backend_.commands.healthy() || !backend_.captures.is_loaded())
    return kafka::Task::until_woken;
  const kafka::BlockingScope blocking;
  const std::map<std::string, DefinitionPtr> definitions = backend_.captures.definitions();
  // The command log is fenced, so this only saves work.
  const std::set<std::string> peers = backend_.servers.peers();
  const bool is_leader = peers.empty() || backend_.settings.url < *peers.begin();
  std::map<std::string, std::string> problems;
  bool is_done = true;
  for (const auto& [name, source] : sources) {
    for (const SourceStep& step : plan_source_tables(*source, state->engine, definitions)) {
      is_done = false;
      if (is_stopping_ || !is_leader) break;
      const SqlResult<void> done = run(name, step);
      if (done) continue;
      const std::string& text = problems[step.topic] = done.error().text;
      if (text != problems_[step.topic])
        backend_.context.log().warn("Source {} cannot follow the table {} yet: {}", name, step.table, text);
    }
  }
  problems_ = std::move(problems);
  retry_delay_ = is_done ? kafka::Milliseconds(0) : std::clamp(2 * retry_delay_, first_table_retry, last_table_retry);
  return is_done ? kafka::Task::until_woken : retry_delay_;
}

// Another server or an earlier step may have changed the catalog since the plan.
SqlResult<void> SourceTables::run(const std::string& source, const SourceStep& step) {
  bool is_due = true;
  const auto prepare = [&](const Engine& engine, Effects effects) -> SqlResult<Submission> {
    const auto found = engine.catalog().databases.find(source);
    const DefinitionPtr definition = backend_.captures.definition_of(step.topic);
    std::vector<SourceStep> steps;
    if (found != engine.catalog().databases.end() && definition)
      steps = plan_source_tables(*found->second, engine, {{step.topic, definition}});
    is_due = !steps.empty();
    if (!is_due) return invalid("It needs no change.");
    return prepare_step(backend_, *found->second, steps.front(), engine, effects);
  };
  // A refusal must not fence another server's writer.
  const auto submit = [&] -> SqlResult<void> {
    HW_TRY(prepare(backend_.commands.state()->engine, Effects::skip));
    HW_ASSIGN(const CommandOutcome outcome,
              backend_.commands.submit([&](const Engine& engine) { return prepare(engine, Effects::perform); }));
    HW_TRY(SqlResult<Applied>(outcome.applied));
    return {};
  };
  const SqlResult<void> done = submit();
  return is_due ? done : SqlResult<void>();
}

}  // namespace highwater::sql
