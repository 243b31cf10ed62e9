// `highwater sql-server`: the routes and the life cycle.
#include "service/host/service.h"

#include <algorithm>

#include "sql/runtime/pull_query.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/definition_routes.h"
#include "sql/server/errors.h"
#include "sql/server/headless.h"
#include "sql/server/inserts.h"
#include "sql/server/owner_routes.h"
#include "sql/server/postgres_listener.h"
#include "sql/server/queries.h"
#include "sql/server/query_status.h"
#include "sql/server/renewal.h"
#include "sql/server/source_tables.h"
#include "sql/server/statements.h"
#include "sql/server/topic_uses.h"
#include "sql/server/upstream.h"
#include "streams/state/page_cache.h"

namespace highwater::sql {
namespace {

using http::Request;
using http::Response;

// Clients choose features by this number: the release of ksqlDB whose API the server has.
constexpr std::string_view api_version = "0.29.0";

class SqlService final : public services::Service {
 public:
  SqlService(ServerSettings settings, const ClientsPtr& own, ClientsPtr probe, services::Context& context)
      : probe_(std::move(probe)), backend_(std::move(settings), own, context) {}

  static Result<std::unique_ptr<Service>> create(services::Context& context) {
    ServerSettings settings = ServerSettings::read(context);
    kafka::Config impatient = settings.client;
    impatient["default.api.timeout.ms"] = impatient["request.timeout.ms"] = "3000";
    const SqlResult<ClientsPtr> own = Clients::open(settings.client, settings.runtime);
    const SqlResult<ClientsPtr> probe = own ? Clients::open(impatient, settings.runtime) : own;
    if (!probe) return failure(probe.error().text);
    auto service = std::make_unique<SqlService>(std::move(settings), *own, *probe, context);
    Backend& backend = service->backend_;
    HW_TRY(backend.commands.open(
        [&backend] {
          backend.queries.reconcile();
          backend.owners.wake();
        },
        [&context](const std::string& reason) { context.fail(reason); }));
    if (const std::string path = context.settings().text("ksql.queries.file"); !path.empty()) {
      HW_ASSIGN(service->headless_, HeadlessMode::open(path, backend, *own));
    }
    service->add_routes(context.router());
    HW_TRY(listen_for_postgres(backend));
    return service;
  }

  Result<void> start() override {
    backend_.owners.start(backend_.queries, [this] { return has_applied_file(); });
    backend_.commands.start();
    backend_.stalls.start(backend_.settings.runtime);
    if (headless_) headless_->start();
    return {};
  }

  Result<void> ready() override {
    if (const SqlResult<void> result = backend_.commands.ready(); !result) return failure(result.error().text);
    if (!has_applied_file()) return failure("The queries file has not been applied yet.");
    return {};
  }

  void write_metrics(metrics::TextWriter& out) override {
    backend_.queries.write_metrics(out);
    backend_.stalls.write_metrics(out);
    write_age_metrics(backend_, out);
    backend_.open_queries.write_metrics(out);
    backend_.processing_log.write_metrics(out);
    out.counter("highwater_sql_stray_records_total",
                "Records in the command topic that were not written by a SQL server.")
        .add(backend_.commands.stray_records());
    out.gauge("highwater_sql_push_state_bytes", "Memory used by the state of all push queries.")
        .add(backend_.push_state.used.load());
  }

  void evict_idle() override {
    backend_.clients.clear();
    backend_.queries.pages()->clear();
    backend_.commands.forget_old_outcomes();
  }

  void stop() override {
    backend_.peers.cancel();
    backend_.connect.cancel();
    backend_.commands.stop();
    if (headless_) headless_->stop();
    source_tables_.stop();
    backend_.replacements.stop();
    backend_.captures.stop();
    backend_.answers.stop();
    backend_.owners.stop();
    backend_.stalls.stop();
    backend_.queries.stop();
    backend_.cuts.stop();
    backend_.servers.stop();
    if (backend_.settings.registry) backend_.settings.registry->cancel();
    backend_.streamed_results.stop();
    backend_.atomic_writer.stop();
  }

 private:
  bool has_applied_file() const { return !headless_ || headless_->is_applied(); }

  static http::RouteOptions on_thread(std::string members) {
    return {.run = http::Run::thread, .audit = http::Audit::denials, .accepts = {.members = std::move(members)}};
  }

  void add_routes(http::Router& router) {
    router.add("GET", "/", [](const Request&) { return Response{.status = 307, .headers = {{"Location", "/info"}}}; });
    router.add("GET", "/info", [this](const Request&) { return info(); });
    router.add("GET", "/healthcheck", [this](const Request&) { return health(); }, {.access = http::Access::open});
    router.add("GET", "/v1/metadata", [this](const Request&) { return metadata(); });
    router.add_async(
        "POST", query_reports_path, [this](const http::ExchangePtr& it) { it->respond(report_queries(backend_, it)); },
        on_thread("queryId commandSequenceNumber"));
    add_owner_list(backend_, router);
    add_use_route(backend_, router);
    if (!headless_) return add_statement_routes(router);
    for (const char* path : {"/ksql", "/query", "/query-stream", "/inserts-stream"})
      router.add("POST", path,
                 [](const Request&) {
                   return generic_error(403, "This server runs a queries file and does not accept statements.");
                 },
                 {.accepts = {.members = "*"}});
  }

  void add_statement_routes(http::Router& router) {
    using http::ExchangePtr;
    const std::string statement = with_session_members("ksql sql");
    router.add_async(
        "POST", "/ksql", [this](const ExchangePtr& it) { it->respond(run_statements(backend_, it)); },
        on_thread(statement));
    const auto query = [this](const ExchangePtr& it) { run_query(backend_, it); };
    for (const char* path : {"/query", "/query-stream"}) router.add_async("POST", path, query, on_thread(statement));
    router.add_async(
        "POST", forwarded_pull_path, query,
        on_thread(statement + " application schema partitions otherPartitions scan "
                              "stop sessionZone sessionSettings parameterTypes arguments opensParameters"));
    router.add_async("POST", "/inserts-stream", [this](const ExchangePtr& it) { run_inserts(backend_, it); },
                     {.run = http::Run::thread,
                      .body = http::Body::streamed,
                      .audit = http::Audit::denials,
                      .accepts = {.members = insert_stream_members()}});
    add_owner_routes(backend_, router);
    add_definition_routes(backend_, router);
    router.add("POST", "/close-query", [this](const Request& request) { return close_query(backend_, request); },
               {.accepts = {.members = "queryId"}});
    router.add("POST", "/renew-query", [this](const Request& request) { return renew_query(backend_, request); },
               {.audit = http::Audit::denials, .accepts = {.members = "queryId"}});
    router.add("GET", "/status", [this](const Request& request) { return statuses(request); });
    router.add("GET", "/status/{id...}", [this](const Request& request) { return status(request); });
    router.add("GET", "/is_valid_property/{name}", [](const Request& request) {
      const auto rule = find_property(request.parameter("name"));
      return rule ? Response::json(200, (*rule)->is_per_query) : generic_error(rule.error());
    });
  }

  // Empty while the cluster is unreachable.
  std::string cluster_id() { return probe_->admin().describe_cluster().value_or(kafka::ClusterFacts()).id; }

  Response info() {
    const bool is_degraded = backend_.commands.replayed() && !backend_.commands.ready();
    const Json info = Json::object({{"version", api_version},
                                    {"kafkaClusterId", cluster_id()},
                                    {"ksqlServiceId", backend_.settings.service_id},
                                    {"serverStatus", is_degraded ? "DEGRADED" : "RUNNING"}});
    return Response::json(200, Json::object({{"KsqlServerInfo", info}}));
  }

  Response metadata() {
    const Json clusters =
        Json::object({{"kafka-cluster", cluster_id()}, {"ksql-cluster", backend_.settings.service_id}});
    const Json scope = Json::object({{"path", Json::array()}, {"clusters", clusters}});
    return Response::json(
        200, Json::object({{"version", api_version}, {"clusterId", Json::object({{"scope", scope}, {"id", ""}})}}));
  }

  Response health() {
    const std::pair<const char*, bool> checks[] = {{"metastore", backend_.commands.replayed().has_value()},
                                                   {"kafka", !cluster_id().empty()},
                                                   {"commandRunner", ready().has_value()}};
    bool is_healthy = true;
    Json details = Json::object();
    for (const auto& [name, passed] : checks) {
      details.add(name, Json::object({{"isHealthy", passed}}));
      is_healthy = is_healthy && passed;
    }
    return Response::json(is_healthy ? 200 : 503,
                          Json::object({{"isHealthy", is_healthy}, {"details", details}, {"serverState", "READY"}}));
  }

  // The topics of a command that failed are unknown, so it is shown to those who may read the command topic.
  SqlResult<std::deque<CommandOutcome>> visible_outcomes(const Request& request) const {
    const services::UserPtr user = services::user_of(request);
    std::deque<CommandOutcome> outcomes = backend_.commands.recent_outcomes();
    std::set<std::string> topics;
    for (const CommandOutcome& outcome : outcomes)
      if (outcome.applied) topics.insert(outcome.applied->topics.begin(), outcome.applied->topics.end());
    HW_ASSIGN(const std::set<std::string> visible, describable_topics(*user, {topics.begin(), topics.end()}));
    HW_ASSIGN(const bool reads_commands,
              is_granted(require(*user, api::AclOperation::read, backend_.settings.command_topic())));
    std::erase_if(outcomes, [&](const CommandOutcome& outcome) {
      const auto is_hidden = [&](const std::string& topic) { return !visible.contains(topic); };
      return outcome.applied ? std::ranges::any_of(outcome.applied->topics, is_hidden) : !reads_commands;
    });
    return outcomes;
  }

  Response statuses(const Request& request) const {
    const auto outcomes = visible_outcomes(request);
    if (!outcomes) return generic_error(outcomes.error());
    Json all = Json::object();
    for (const CommandOutcome& outcome : *outcomes) all.set(outcome.id, outcome.applied ? "SUCCESS" : "ERROR");
    return Response::json(200, Json::object({{"commandStatuses", all}}));
  }

  Response status(const Request& request) const {
    const auto outcomes = visible_outcomes(request);
    if (!outcomes) return generic_error(outcomes.error());
    const std::string& id = request.parameter("id");
    Response response = generic_error(404, "No recent command has that id.");
    for (const CommandOutcome& outcome : *outcomes) {
      std::string unquoted = outcome.id;
      std::erase(unquoted, '`');
      if (outcome.id != id && unquoted != id) continue;
      const std::string message = outcome.applied ? outcome.applied->message : outcome.applied.error().message();
      response = Response::json(200, Json::object({{"status", outcome.applied ? "SUCCESS" : "ERROR"},
                                                   {"message", message},
                                                   {"queryId", outcome.query_id.empty() ? Json() : outcome.query_id}}));
    }
    return response;
  }

  ClientsPtr probe_;
  Backend backend_;
  SourceTables source_tables_{backend_};
  std::unique_ptr<HeadlessMode> headless_;  // null without a queries file
};

Properties dev_settings(const services::DevEnvironment& environment) {
  Properties settings = {{"ksql.streams.state.dir", environment.directory},
                         {"ksql.streams.commit.interval.ms", "200"},
                         {"ksql.internal.topic.replicas", std::to_string(std::min(environment.brokers, 3))},
                         {"ksql.logging.processing.stream.auto.create", "true"}};
  for (const auto& [prefix, url] : {std::pair{"ksql.schema.registry.", environment.registry_url},
                                    std::pair{"ksql.connect.", environment.connect_url}}) {
    if (url.empty()) continue;
    settings[prefix + std::string("url")] = url;
    for (const auto& [key, value] : environment.http_client) settings[prefix + key] = value;
  }
  return settings;
}

}  // namespace
}  // namespace highwater::sql

namespace highwater::services {

ServiceSpec sql_server_service() {
  return {.verb = "sql-server",
          .title = "SQL server",
          .port = 8088,
          .client_prefixes = {"", sql::streams_prefix},
          .error_format = sql::generic_error,
          .create = sql::SqlService::create,
          .dev_settings = sql::dev_settings};
}

}  // namespace highwater::services
