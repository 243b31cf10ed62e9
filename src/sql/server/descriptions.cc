// SHOW, DESCRIBE and EXPLAIN for types, sources and queries.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sql/plan/relation.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/runtime/rows_topic.h"
#include "sql/server/conditions.h"
#include "sql/server/query_problems.h"
#include "sql/server/scan_text.h"
#include "sql/server/statements.h"

namespace highwater::sql {
namespace {

Json type_json(const Type& type) {
  Json json = Json::object({{"type", kind_name(type.kind())}, {"fields", Json()}, {"memberSchema", Json()}});
  if (type.is(TypeKind::structure)) {
    Json& fields = json.set("fields", Json::array());
    for (const Type::Field& field : type.fields())
      fields.push(Json::object({{"name", field.name}})).add("schema", type_json(field.type));
  } else if (type.is_nested()) {
    json.set("memberSchema", type_json(type.element()));
    if (type.is(TypeKind::map)) json.add("parameters", Json::object({{"keyType", type.key().text()}}));
  } else if (type.is(TypeKind::decimal)) {
    json.add("parameters", Json::object({{"precision", type.precision()}, {"scale", type.scale()}}));
  }
  return json;
}

Json fields_json(const Columns& columns) {
  Json fields = Json::array();
  for (const Column& column : columns) {
    Json& field = fields.push(Json::object({{"name", column.name}}));
    field.add("schema", type_json(column.type));
    if (column.role != ColumnRole::value) field.add("type", column.role == ColumnRole::key ? "KEY" : "HEADER");
    if (column.role == ColumnRole::header) field.add("headerKey", column.header_key);
  }
  return fields;
}

Json window_json(const std::optional<SourceWindow>& window) { return window ? Json(to_sql(window->kind)) : Json(); }

bool has_sink(const PersistentQuery& query) {
  return query.target && query.kind != PersistentQuery::Kind::source_table;
}

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

Json describe_waits(const QueryStatus& status) {
  Json list = Json::array();
  for (const QueryWait& wait : status.waits)
    list.push(Json::object({{"topic", wait.topic},
                            {"queryId", text_or_null(wait.query_id)},
                            {"state", text_or_null(wait.state)},
                            {"message", wait.text},
                            {"timestamp", wait.since_ms}}));
  return list;
}

// What a reader of its result is told.
void add_answer(const Session& session, const PersistentQuery& query, Json& json) {
  AnswerCheck::Summary answer;
  if (!query.target && !query.id.empty()) {
    answer = AnswerCheck(session, {}, sources_of(*query.plan)).summary();
    answer.age_ms.reset();  // the lag of a push query itself is unknown
  } else if (const auto running = session.engine().queries().find(query.id);
             running != session.engine().queries().end()) {
    const PersistentQuery* own = &running->second;
    answer = AnswerCheck(session, {&own, 1}).summary();
  }
  json.add("condition", text_or_null(answer.text));
  json.add("ageMs", answer.age_ms ? Json(*answer.age_ms) : Json());
}

void add_replacement(const Session& session, const PersistentQuery& query, Json& json) {
  const bool is_shown = query.is_being_replaced() && session.rights().to_describe(query.latest());
  json.add("replacement", is_shown ? Json(query.latest().statement) : Json());
  json.add("replacementProgress", is_shown ? Json(session.backend.replacements.progress(query.id)) : Json());
}

Json query_summary(const Session& session, const PersistentQuery& query, const QueryStatus& status) {
  Json counts = Json::object();
  for (const auto& [host, state] : status.hosts)
    counts.set(state, std::as_const(counts)[state].as_int().value_or(0) + 1);
  Json json = Json::object({{"queryString", query.statement},
                            {"sinks", has_sink(query) ? Json::array({query.target->name}) : Json::array()},
                            {"sinkKafkaTopics", has_sink(query) ? Json::array({query.target->topic}) : Json::array()},
                            {"id", query.id},
                            {"statusCount", counts},
                            {"queryType", query.target ? "PERSISTENT" : "PUSH"},
                            {"creator", text_or_null(query.creator)},
                            {"orphaned", owner_has_left(query)},
                            {"state", status.state},
                            {"problem", problem_json(query, status)},
                            {"waits", describe_waits(status)}});
  add_answer(session, query, json);
  add_counts(status, json);
  add_replacement(session, query, json);
  return json;
}

// Of this server.
Json tasks_json(const Session& session, const PersistentQuery& query) {
  Json tasks = Json::array();
  if (!query.target || query.id.empty()) return tasks;
  for (const streams::TaskStatus& task : session.backend.queries.report(query).status.tasks) {
    if (task.role == streams::TaskStatus::Role::standby) continue;
    Json offsets = Json::array();
    for (const streams::InputStatus& input : task.inputs) {
      const Json place = Json::object({{"topic", input.partition.topic}, {"partition", input.partition.index}});
      offsets.push(Json::object(
          {{"topicPartitionEntity", place}, {"endOffset", input.end}, {"committedOffset", input.committed}}));
    }
    tasks.push(
        Json::object({{"taskId", fmt::format("{}_{}", task.subtopology, task.partition)}, {"topicOffsets", offsets}}));
  }
  return tasks;
}

Json delays_json(const std::vector<Delay>& delays) {
  Json list = Json::array();
  for (const Delay& delay : delays) {
    list.push(Json::object({{"step", text_or_null(delay.step)},
                            {"cause", delay_name(delay.kind)},
                            {"milliseconds", delay.milliseconds},
                            {"message", delay.text}}));
  }
  return list;
}

void add_health(const QueryStatus& status, Json& json) {
  Json& hosts = json.add("ksqlHostQueryStatus", Json::object());
  for (const auto& [host, state] : status.hosts) hosts.add(host, state);
  json.add("state", text_or_null(status.state));
  json.add("phase", text_or_null(status.phase));
  json.add("holdReason", text_or_null(status.hold_reason));
  json.add("lastError", status.last_error ? Json(status.last_error->text) : Json());
  json.add("lastErrorTime", status.last_error ? Json(status.last_error->time_ms) : Json());
  json.add("lastProgressTime", status.last_progress_time ? Json(*status.last_progress_time) : Json());
  add_counts(status, json);
  json.add("waits", describe_waits(status));
  Json& errors = json.add("queryErrors", Json::array());
  for (const auto& [time, text, host] : status.errors)
    errors.push(Json::object({{"timestamp", time}, {"errorMessage", text}, {"type", "UNKNOWN"}, {"host", host}}));
  Json& warnings = json.add("queryWarnings", Json::array());
  for (const auto& [time, text, host] : status.warnings)
    warnings.push(Json::object({{"timestamp", time}, {"message", text}, {"host", host}}));
}

SqlResult<Json> query_description(const Session& session, const PersistentQuery& query, const QueryStatus& status) {
  const ServerSettings& settings = session.backend.settings;
  const bool is_running = !query.id.empty();
  const ExecutionContext context{.registry = session.registry, .topic_prefix = settings.prefix()};
  HW_ASSIGN(const Topology topology, query.target ? persistent_topology(*query.plan, *query.target, context)
                                                  : push_topology(*query.plan, {}, context));
  const auto description = topology.graph.describe();
  if (!description) return invalid(description.error().text);
  Json json = Json::object({{"id", query.id},
                            {"statementText", query.statement},
                            {"windowType", window_json(query.plan->window)},
                            {"fields", fields_json(query.target ? query.target->columns : query.plan->columns)},
                            {"sinks", has_sink(query) ? Json::array({query.target->name}) : Json::array()},
                            {"topology", description->text()},
                            {"delays", delays_json(topology.delays)},
                            {"rules", query.plan->rules.text()},
                            {"executionPlan", query.plan->text()},
                            {"queryType", query.target ? "PERSISTENT" : "PUSH"},
                            {"creator", text_or_null(query.creator)},
                            {"orphaned", owner_has_left(query)},
                            {"consumerGroupId", is_running && query.target ? application_id(settings, query) : ""},
                            {"tasksMetadata", tasks_json(session, query)}});
  json.add("processingGuarantee", is_running && query.target ? Json(guarantee_of(query, settings)) : Json());
  if (is_running && query.target) {
    using enum streams::CutRole;
    const streams::CutRole role = session.backend.cuts.role_of(application_id(settings, query));
    json.add("consistency", role == none ? "CONVERGES" : role == marks ? "EVENT_TIME" : "CUTS");
  }
  Json& sources = json.add("sources", Json::array());
  for (const auto& [alias, source] : query.plan->analysis.sources) sources.push(source->name);
  Json& properties = json.add("overriddenProperties", Json::object());
  for (const auto& [name, value] : query.properties) properties.add(name, value);
  add_answer(session, query, json);
  add_health(status, json);
  add_replacement(session, query, json);
  json.add("problem", problem_json(query, status));
  return json;
}

// For a query that reads stores, or cannot run continuously.
SqlResult<Json> explain_pull_query(Session& session, const Statement& statement, const std::string& scans = {}) {
  HW_ASSIGN(const BoundQuery bound,
            bind_query(*statement.inner->query, session.engine().catalog(), session.properties(), QueryUse::pull));
  const auto plan = std::make_shared<Plan>(Plan{.analysis = bound.analysis});
  PersistentQuery query;
  query.plan = plan;
  HW_TRY(session.rights().to_describe(query));
  Scope scope = bound.input->row.scope(session.engine().catalog(), session.properties());
  scope.rules = bound.rules.expressions;
  for (const ResultColumn& column : bound.analysis.columns) {
    HW_ASSIGN(const BoundExpr value, bind_expression(*column.expr, scope));
    plan->columns.push_back({column.name, value.type()});
  }
  Json json = Json::object({{"id", ""},
                            {"statementText", statement.inner->text},
                            {"fields", fields_json(plan->columns)},
                            {"rules", bound.rules.text()},
                            {"executionPlan", scans + tree_text(*bound.input)},
                            {"queryType", "PULL"}});
  Json& sources = json.add("sources", Json::array());
  for (const auto& [alias, source] : bound.analysis.sources) sources.push(source->name);
  return list_entity("queryDescription", statement, "queryDescription", std::move(json));
}

// How far the query's group has come on all servers. Parts that the user may not see are left out.
Json offset_summary(const Session& session, const PersistentQuery& query) {
  const std::string group = application_id(session.backend.settings, query);
  kafka::Offsets committed = session.clients->admin().group_offsets(group).value_or(kafka::Offsets());
  SqlResult<kafka::Consumer> consumer = session.clients->open_consumer();
  Json topics = Json::array();
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    const std::string topic = input_topic(session.backend.settings, *query.plan, *source);
    const SqlResult<kafka::Partitions> partitions = session.clients->partitions_of(topic);
    if (!partitions || !consumer) continue;
    kafka::Offsets starts = consumer->offsets_for(*partitions, kafka::earliest).value_or(kafka::Offsets());
    const kafka::Offsets ends = consumer->offsets_for(*partitions, kafka::latest).value_or(kafka::Offsets());
    Json& offsets = topics.push(Json::object({{"kafkaTopic", topic}})).add("offsets", Json::array());
    for (const auto& [partition, end] : ends) {
      offsets.push(Json::object({{"partition", partition.index},
                                 {"logStartOffset", starts[partition]},
                                 {"logEndOffset", end},
                                 {"consumerOffset", committed[partition]}}));
    }
  }
  return Json::object({{"groupId", group}, {"topicSummaries", topics}});
}

void add_queries(const Session& session, StatusCollector& statuses, const Source& source, bool extended, Json& json) {
  Json readers = Json::array();
  Json writers = Json::array();
  Json offsets = Json::array();
  Json dependents = Json::array();
  std::uint64_t produced = 0;
  std::uint64_t errors = 0;
  for (const auto& [id, query] : session.engine().queries()) {
    const bool writes = query.target->name == source.name;
    if (!query.uses(source.name) || !session.rights().to_describe(query)) continue;
    const QueryStatus status = statuses.of(query);
    (writes ? writers : readers).push(query_summary(session, query, status));
    if (!writes) dependents.push(query.target->name);
    if (!writes || !extended) continue;
    offsets.push(offset_summary(session, query));
    produced += status.produced;
    errors += status.failed;
  }
  json.add("statistics", offsets.size() > 0 ? fmt::format("total-messages: {}", produced) : "");
  json.add("errorStats", offsets.size() > 0 ? fmt::format("failed-messages: {}", errors) : "");
  json.add("readQueries", std::move(readers));
  json.add("writeQueries", std::move(writers));
  json.add("queryOffsetSummaries", std::move(offsets));
  json.add("sourceConstraints", std::move(dependents));
}

// The statement of a derived source names the sources of its query and their columns.
std::string visible_statement(const Session& session, const Source& source) {
  if (!source.derived || session.user->is_anonymous()) return source.statement;
  const std::vector<StatementText> texts = split_statements(source.statement);
  const SqlResult<Statement> created = parse_statement(texts.empty() ? StatementText() : texts.front());
  if (!created || !created->query) return "";
  const auto is_visible = [&](const Relation& input) {
    return !session.engine().catalog().has_relation(input.name) || session.rights().require_relation(input.name, {});
  };
  return std::ranges::all_of(named_sources(*created->query), is_visible) ? source.statement : "";
}

Json source_description(const Session& session, StatusCollector& statuses, const Source& source, bool extended) {
  TopicSettings topic{0, 0};
  if (extended) {
    ClusterEnvironment environment(*session.clients, nullptr);
    topic = environment.describe_topic(source.topic).value_or(std::nullopt).value_or(topic);
  }
  Json json = Json::object({{"name", source.name},
                            {"windowType", window_json(source.window)},
                            {"fields", fields_json(source.columns)},
                            {"type", to_sql(source.kind)},
                            {"timestamp", source.timestamp_column},
                            {"extended", extended},
                            {"keyFormat", format_name(source.key_format.kind)},
                            {"valueFormat", format_name(source.value_format.kind)},
                            {"topic", source.topic},
                            {"creator", text_or_null(session.engine().source_owner(source.name))},
                            {"partitions", topic.partitions},
                            {"replication", topic.replicas},
                            {"statement", visible_statement(session, source)},
                            {"clusterStatistics", Json::array()},
                            {"clusterErrorStats", Json::array()}});
  add_queries(session, statuses, source, extended, json);
  return json;
}

}  // namespace

SqlResult<Json> show_types(Session& session, const Statement& statement) {
  Json types = Json::object();
  for (const auto& [name, type] : session.engine().catalog().types) types.add(name, type_json(type));
  return list_entity("type_list", statement, "types", std::move(types));
}

SqlResult<Json> show_queries(Session& session, const Statement& statement) {
  std::vector<PersistentQuery> queries;
  for (const auto& [id, query] : session.engine().queries()) queries.push_back(query);
  for (const OpenQueryPtr& push : session.backend.open_queries.push_queries()) queries.push_back(push->query);
  StatusCollector statuses(session);
  Json list = Json::array();
  for (const PersistentQuery& query : queries) {
    HW_ASSIGN(const bool is_visible, is_granted(session.rights().to_describe(query)));
    if (!is_visible) continue;
    const QueryStatus status = statuses.of(query);
    HW_ASSIGN(Json item,
              statement.extended ? query_description(session, query, status) : query_summary(session, query, status));
    HW_TRY(session.append(list, std::move(item)));
  }
  if (statement.extended) return list_entity("query_descriptions", statement, "queryDescriptions", std::move(list));
  return list_entity("queries", statement, "queries", std::move(list));
}

SqlResult<Json> describe_source(Session& session, const Statement& statement) {
  StatusCollector statuses(session);
  if (const auto& views = session.engine().catalog().views; views.contains(statement.name)) {
    HW_TRY(session.rights().require_relation(statement.name, statement.position));
    Json description = source_description(session, statuses, *views.at(statement.name)->shape, false);
    description.set("type", "VIEW");
    for (const char* format : {"keyFormat", "valueFormat"}) description.set(format, "NONE");
    return list_entity("sourceDescription", statement, "sourceDescription", std::move(description));
  }
  HW_ASSIGN(const SourcePtr source, session.rights().require_source(statement.name, statement.position));
  return list_entity("sourceDescription", statement, "sourceDescription",
                     source_description(session, statuses, *source, statement.extended));
}

SqlResult<Json> describe_sources(Session& session, const Statement& statement) {
  HW_ASSIGN(const std::vector<SourcePtr> sources, session.rights().visible_sources());
  StatusCollector statuses(session);
  Json list = Json::array();
  for (const SourcePtr& source : sources)
    if (source->kind == statement.source_kind)
      HW_TRY(session.append(list, source_description(session, statuses, *source, statement.extended)));
  return list_entity("source_descriptions", statement, "sourceDescriptions", std::move(list));
}

SqlResult<Json> explain(Session& session, const Statement& statement) {
  PersistentQuery query;
  const OpenQueryPtr push = session.backend.open_queries.find(statement.name);
  const bool is_push = push && push->query.plan;
  if (!is_push) HW_TRY(session.rights().check_names(statement));
  ClusterEnvironment environment(*session.clients, session.registry, session.backend.definitions());
  if (is_push) {
    query = push->query;
  } else if (statement.inner && statement.inner->kind == StatementKind::select) {
    query.statement = statement.inner->text;
    const Query& select = *statement.inner->query;
    if (const auto pull = select.emit == Emit::none ? plan_pull(session, *statement.inner) : std::nullopt)
      return explain_pull_query(session, statement, scans_text(*pull, session.engine().catalog()));
    SqlResult<PlanPtr> plan = plan_push_query(select, session.engine(), session.properties(), *session.clients);
    if (!plan && select.emit == Emit::none && plan.error().kind != ErrorKind::denied)
      return explain_pull_query(session, statement);
    HW_ASSIGN(query.plan, std::move(plan));
  } else {
    HW_ASSIGN(query, session.engine().explain(statement, session.properties(), environment));
  }
  HW_TRY(session.rights().to_describe(query));
  HW_ASSIGN(Json description, query_description(session, query, StatusCollector(session, query.id).of(query)));
  // The plan is that of a push query, but a pull query may have other rules.
  if (const Statement* inner = statement.inner.get();
      inner != nullptr && inner->kind == StatementKind::select && inner->query->emit == Emit::none)
    description.set("rules", choose_rules(*inner->query, session.engine().catalog(), {}, QueryUse::pull).text());
  Json json = list_entity("queryDescription", statement, "queryDescription", std::move(description));
  return json;
}

}  // namespace highwater::sql
