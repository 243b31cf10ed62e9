#include "sql/server/topic_uses.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/text.h"
#include "serde/cdc/capture_status.h"
#include "service/host/own_rights.h"
#include "sql/runtime/query_supervisor.h"
#include "sql/server/conditions.h"
#include "sql/server/errors.h"
#include "sql/server/query_problems.h"
#include "toolkit/usage/admin/survey.h"

namespace highwater::sql {
namespace {

// Not part of problem_json(), because the query works. The cause is left out, since it may quote a record.
std::optional<usage::Trouble> skipped_records_of(const PersistentQuery& query, const QueryStatus& status) {
  const RecordErrors& errors = status.record_errors;
  const streams::Drops& drops = status.counts.drops;
  if (status.state != "RUNNING" || errors.unreadable + drops.null_key + drops.invalid_time + errors.unwritable == 0)
    return std::nullopt;
  return usage::Trouble{
      "incomplete",
      fmt::format("It has skipped records ({} unreadable, {} without a key, {} without a valid time, {} unwritable)",
                  errors.unreadable, drops.null_key, drops.invalid_time, errors.unwritable),
      fmt::format("For details, run: EXPLAIN {};", query.id)};
}

// What the readers of a view or a source table are told. Of other queries: why their result is wrong, or their table
// old.
std::optional<usage::Trouble> condition_of(const Session& session, const PersistentQuery& query) {
  const PersistentQuery* own = &query;
  AnswerCheck::Summary answer = AnswerCheck(session, {&own, 1}).summary();
  const bool is_old = answer.is_overdue && query.target->kind == SourceKind::table;
  if (answer.text.empty() ||
      (!answer.is_wrong && !is_old && !query.target->is_view && query.kind != PersistentQuery::Kind::source_table))
    return std::nullopt;
  if (answer.text.ends_with('.')) answer.text.pop_back();
  return usage::Trouble{is_old ? "old" : "incomplete", answer.text,
                        fmt::format("For details, run: EXPLAIN {};", query.id)};
}

usage::Dependent use_of_server(const ServerSettings& settings, const Engine& engine,
                               const std::set<std::string>& existing) {
  usage::Dependent server{.kind = usage::Kind::service,
                          .name = "SQL",
                          .topics = {{settings.command_topic(), usage::Role::needs, "statements"},
                                     {settings.command_key_topic(), usage::Role::needs, "signing key"}}};
  if (!settings.processing_log.topic.empty())
    server.topics.insert({settings.processing_log.topic, usage::Role::writes, "processing log"});
  for (const auto& [name, source] : engine.catalog().sources)
    for (const std::string& topic : {std::string(cdc::capture_status_topic), cdc::scoped_status_topic(source->topic)})
      if (is_captured(*source) && existing.contains(topic))
        server.topics.insert({topic, usage::Role::reads, "connectors' states"});
  return server;
}

usage::Dependent use_of_query(const ServerSettings& settings, const PersistentQuery& query,
                              const std::set<std::string>& existing) {
  usage::Dependent dependent{
      .kind = usage::Kind::query, .name = query.id, .owner = query.creator, .group = application_id(settings, query)};
  for (const services::Permission& needed : permissions_of(query))
    dependent.topics.insert({std::string(needed.name),
                             needed.operation == api::AclOperation::write ? usage::Role::writes : usage::Role::reads});
  const std::string prefix = dependent.group + "-";
  for (auto topic = existing.lower_bound(prefix); topic != existing.end() && topic->starts_with(prefix); ++topic)
    dependent.topics.insert({*topic, usage::Role::needs, "state"});
  return dependent;
}

// No statement fails without these rights, so only the status can name them.
std::optional<usage::Trouble> missing_right_of(const Backend& backend, const std::set<std::string>& existing) {
  using Operation = api::AclOperation;
  if (!backend.context.requires_login()) return std::nullopt;
  const ProcessingLogSettings& log = backend.settings.processing_log;
  const std::string of_queries = backend.settings.prefix() + "query_";
  std::vector<services::Permission> needed{{Operation::remove, api::AclResource::topic, of_queries},
                                           {Operation::remove, api::AclResource::group, of_queries},
                                           {Operation::write, api::AclResource::topic, log.topic}};
  if (log.creates_topic && !existing.contains(log.topic))
    needed.push_back({Operation::create, api::AclResource::topic, log.topic});
  const auto missing = services::find_missing_own_right(backend.context, needed);
  if (!missing) return std::nullopt;
  return usage::Trouble{"incomplete", *missing,
                        "The server's Kafka user needs permissions to write its processing log, and to delete its "
                        "queries' topics and groups, "
                        "whose names begin with " +
                            of_queries + "."};
}

SqlResult<Json> report_uses(Backend& backend, const http::ExchangePtr& exchange) {
  HW_ASSIGN(Session session, Session::open(backend, exchange, Json::object()));
  HW_TRY(session.refresh());
  HW_TRY(backend.commands.healthy());  // otherwise the state lacks the later statements
  kafka::Admin admin = backend.own_clients->admin().with({.timeout = kafka::Milliseconds(5'000)});
  const auto cluster = admin.describe_cluster();
  const auto names = cluster ? admin.list_topics() : std::unexpected(cluster.error());
  if (!names) return cluster_error("Cannot list the topics", names.error());
  const std::set<std::string> existing(names->begin(), names->end());
  const ServerSettings& settings = backend.settings;
  usage::Report report{.service = usage::Service::sql, .cluster_id = cluster->id};
  if (existing.contains(settings.command_topic())) {
    report.group = settings.prefix() + "_servers";
    report.state_topic = settings.command_topic();
  }
  const Engine& engine = session.engine();
  std::vector<usage::Dependent>& dependents = report.dependents;
  dependents.push_back(use_of_server(settings, engine, existing));
  dependents.back().warning = usage::parse_trouble(backend.owners.service_warning());
  dependents.back().trouble = missing_right_of(backend, existing);
  for (const auto& [id, query] : engine.queries()) dependents.push_back(use_of_query(settings, query, existing));
  for (const auto& [name, source] : engine.catalog().sources)
    dependents.push_back({.kind = source->kind == SourceKind::table ? usage::Kind::table : usage::Kind::stream,
                          .name = name,
                          .owner = engine.source_owner(name),
                          .topics = {{source->topic, usage::Role::needs}}});
  if (const auto topic = exchange->request().query("topic")) usage::keep_dependents_of(*topic, dependents);
  // This also caches the rights that to_describe() asks for.
  HW_ASSIGN(const std::set<std::string> describable, describable_topics(*session.user, usage::topics_of(dependents)));
  StatusCollector statuses(session);
  for (usage::Dependent& dependent : dependents) {
    if (dependent.kind != usage::Kind::query) {
      dependent.is_hidden =
          dependent.kind != usage::Kind::service && !describable.contains(dependent.topics.begin()->topic);
      continue;
    }
    const PersistentQuery& query = engine.queries().at(dependent.name);
    HW_ASSIGN(const bool is_visible, is_granted(session.rights().to_describe(query)));
    dependent.is_hidden = !is_visible;
    if (!is_visible) continue;
    const QueryStatus status = statuses.of(query);
    dependent.state = lower_case(status.state);
    dependent.trouble = usage::parse_trouble(problem_json(query, status));
    if (!dependent.trouble) {
      std::optional<usage::Trouble> told = condition_of(session, query);
      if (!told || told->condition != "old") dependent.trouble = skipped_records_of(query, status);
      if (!dependent.trouble) dependent.trouble = std::move(told);
    }
    dependent.warning = usage::parse_trouble(backend.owners.work_warning(query));
  }
  usage::restrict_to(describable, dependents);
  return usage::to_json(report);
}

}  // namespace

void add_use_route(Backend& backend, http::Router& router) {
  const auto respond = [&backend](const http::ExchangePtr& exchange) {
    const SqlResult<Json> report = report_uses(backend, exchange);
    exchange->respond(report ? http::Response::json(200, *report) : generic_error(report.error()));
  };
  router.add_async("GET", usage::report_path, respond,
                   {.run = http::Run::thread, .audit = http::Audit::denials, .accepts = {"topic"}});
}

SqlResult<Properties> find_topic_uses(const Session& session, const std::set<std::string>& topics) {
  const Backend& backend = session.backend;
  const auto ask_connect = [&](http::ClientRequest request) {
    request.url.insert(0, backend.settings.connect_url);
    request.headers = session.forwarded_headers();
    return backend.connect.send(request);
  };
  usage::Services known;
  if (!backend.settings.connect_url.empty()) known.addresses.push_back({usage::Service::connect, ask_connect});
  // The engine has checked the queries, whose groups may outlast them. A recent write is usually a query's, or an
  // INSERT.
  const auto is_removed = [&](const usage::Dependent& dependent) {
    return dependent.kind == usage::Kind::producer || dependent.name.starts_with(backend.settings.prefix());
  };
  const std::string only = topics.size() == 1 ? *topics.begin() : "";
  const auto map = usage::survey(session.clients->admin(), known, only);
  if (!map)
    return cluster_error(
        "Cannot find out whether " + (only.empty() ? "the topics are" : "topic " + only + " is") + " in use",
        map.error());
  std::optional<kafka::Result<usage::UseMap>> own;
  Properties uses;
  for (const std::string& topic : topics) {
    const usage::Verdict verdict = map->verdict_on(topic, is_removed);
    if (verdict.state != usage::Verdict::State::in_use) continue;
    // Groups that are hidden from the user may be the server's own, which only the server can tell.
    const bool has_no_visible_use = std::ranges::all_of(map->uses_of(topic), [&](const usage::Use& use) {
      return use.dependent->is_hidden || use.dependent->kind == usage::Kind::schema || is_removed(*use.dependent);
    });
    if (has_no_visible_use) {
      if (!own) own = usage::survey(backend.own_clients->admin(), known, only);
      if (*own && (*own)->verdict_on(topic, is_removed).state != usage::Verdict::State::in_use) continue;
    }
    uses[topic] = verdict.reason;
  }
  return uses;
}

SqlResult<void> check_topic_unused(const Session& session, const std::string& topic) {
  HW_ASSIGN(const Properties uses, find_topic_uses(session, {topic}));
  if (uses.empty()) return {};
  return invalid(
      fmt::format("Topic '{0}' is in use: {1}. To delete it anyway, leave out DELETE TOPIC, and then run: highwater "
                  "topic delete {0} --yes",
                  topic, uses.at(topic)));
}

}  // namespace highwater::sql
