// The Schema Registry as a service: its settings, its routes, and the steps that all requests share.
#include "service/host/service.h"

#include <array>
#include <utility>

#include "common/http/server/memory_pressure.h"
#include "common/http/server/thread_pool.h"
#include "common/http/server/usage.h"
#include "common/io/linux/resource_limits.h"
#include "registry/server/call.h"
#include "registry/server/schema_scan.h"
#include "registry/server/use_report.h"
#include "toolkit/usage/map/dependent.h"

namespace highwater::registry {
namespace {

using http::Request;
using http::Response;

constexpr std::array<std::string_view, 3> media_types = {"application/vnd.schemaregistry.v1+json",
                                                         "application/vnd.schemaregistry+json", "application/json"};
// A schema of the largest size, escaped as a JSON string.
constexpr std::size_t max_record_bytes = 3 * serde::max_schema_bytes;
constexpr std::size_t lookup_threads = 32, lookup_queue = 4096;

Response error_response(int status, int code, std::string_view message) {
  return Response::json(status, Json::object({{"error_code", code}, {"message", message}}), media_types[0]);
}

Response format_error(int status, std::string_view message) { return error_response(status, status, message); }

Response response_for(const Request& request, const Outcome<Json>& outcome, Operation::Reply reply = {}) {
  if (!outcome)
    return error_response(outcome.error().status(), static_cast<int>(outcome.error().code), outcome.error().message);
  if (outcome->is_null()) return {204};
  const auto type = http::negotiate(request.header("Accept").value_or(""), media_types).value_or(media_types[0]);
  return {reply == Operation::Reply::multi_status ? 207 : 200, std::string(type),
          reply == Operation::Reply::text ? outcome->text() : outcome->dump()};
}

// "DELETE /subjects/{subject}/versions/3 permanently"
std::string action_of(const Operation& operation, const Request& request) {
  std::string action = fmt::format("{} {}", operation.method, operation.path);
  if (constexpr std::string_view name = "{version}"; action.contains(name))
    action.replace(action.find(name), name.size(), request.parameter("version"));
  if (request.query_flag("dryRun") && operation.path.starts_with("/associations")) return action + " as a dry run";
  if (request.query_flag("cascadeLifecycle") && operation.path.starts_with("/associations"))
    action += " with its subjects";
  return operation.method == "DELETE" && request.query_flag("permanent") ? action + " permanently" : action;
}

// Confluent's shipped file names its key registry. Any other extension may be one that protects the registry.
void check_extensions(services::Context& context) {
  for (const char* key : {"resource.extension.class", "schema.registry.resource.extension.class"}) {
    for (const std::string& name : context.settings().list(key)) {
      if (name == "io.confluent.dekregistry.DekRegistryResourceExtension") {
        context.log().warn("{}: the DEK Registry is not supported, so clients cannot use encryption rules", key);
      } else if (name != "io.confluent.kafka.schemaregistry.rulehandler.RuleSetResourceExtension") {  // built in
        context.settings().reject(key, fmt::format("the Java class {} cannot be loaded; remove it", name));
      }
    }
  }
}

Outcome<void> check_memory(std::size_t bytes) {
  if (const auto admitted = http::admit_new_state(bytes); !admitted)
    return refuse(Code::unavailable, admitted.error().message);
  return {};
}

Defaults read_defaults(services::Settings& settings) {
  Defaults defaults;
  defaults.check_memory = check_memory;
  const char* level_key =
      settings.all().contains("schema.compatibility.level") ? "schema.compatibility.level" : "avro.compatibility.level";
  defaults.compatibility = settings.choice(level_key, {"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD",
                                                       "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"});
  defaults.is_level_chosen = settings.all().contains(level_key);
  // Two keys for one check: it is off only if a key turns it off and none turns it on.
  const auto by_avro_key = settings.flag("schema.providers.avro.validate.defaults");
  const auto by_general_key = settings.flag("schema.validate.new.schemas");
  defaults.validates_avro_defaults = by_avro_key == true || by_general_key.value_or(!by_avro_key.has_value());
  defaults.validates_fields = settings.flag("schema.validate.fields").value_or(false);
  defaults.max_bytes = static_cast<std::size_t>(settings.integer(
      "highwater.registry.max.state.bytes",
      io::read_cgroup_limits().memory_budget(static_cast<std::int64_t>(defaults.max_bytes), 2), 1, INT64_MAX));
  return defaults;
}

StoreOptions read_store_options(services::Context& context) {
  services::Settings& settings = context.settings();
  StoreOptions options;
  options.log.topic = settings.text("kafkastore.topic", "_schemas");
  options.log.replicas = static_cast<std::int16_t>(settings.integer("kafkastore.topic.replication.factor", 3, 1, 1000));
  for (const auto& [key, value] : settings.with_prefix("kafkastore.topic.config."))
    options.log.topic_config[key] = value;
  options.log.topic_config.emplace("max.message.bytes", std::to_string(max_record_bytes));
  options.log.client = context.client_config();
  options.log.client.emplace("max.request.size", std::to_string(max_record_bytes));
  options.log.on_failure = [&context](const std::string& reason) { context.fail(reason); };
  // From the topic alone, so that instances with different files still fence each other.
  options.transactional_id = "schema-registry-" + options.log.topic;
  options.write_timeout =
      kafka::Milliseconds(settings.integer("highwater.registry.write.timeout.ms", 45'000, 3000, 900'000));
  for (const char* key : {"leader.eligibility", "master.eligibility"})
    if (settings.flag(key) == false) options.is_read_only = true;
  for (const char* key : {"metadata.encoder.secret", "metadata.encoder.old.secret"})
    if (std::string secret = settings.text(key); !secret.empty()) options.secrets.push_back(std::move(secret));
  options.keyset_topic = settings.text("metadata.encoder.topic", "_schema_encoders");
  options.defaults = read_defaults(settings);
  return options;
}

ApiOptions read_api_options(services::Settings& settings) {
  return {settings.flag("mode.mutability").value_or(true),
          static_cast<std::size_t>(settings.integer("schema.search.default.limit", 1000, 1)),
          static_cast<std::size_t>(settings.integer("schema.search.max.limit", 1000, 1))};
}

class RegistryService final : public services::Service {
 public:
  RegistryService(services::Context& context, std::unique_ptr<Store> store)
      : context_(context),
        options_(read_api_options(context.settings())),
        cluster_name_(context.settings().text("schema.registry.group.id", "schema-registry")),
        store_(std::move(store)),
        scan_(*store_, context.runtime(), context.log()),
        lookups_(lookup_threads, lookup_queue, context.server().limits().user_percent) {
    for (const auto& operations :
         {schema_operations(), subject_operations(), config_operations(), association_operations()}) {
      for (const Operation& operation : operations) {
        add_route(std::string(operation.path), operation);
        if (!operation.path.starts_with("/contexts") && !operation.path.starts_with("/highwater"))
          add_route("/contexts/{context}" + std::string(operation.path), operation);
      }
    }
    add_route(std::string(usage::report_path), {"GET", usage::report_path, report_uses, {"topic"}});
    add_server_routes();
  }

  Result<void> start() override {
    store_->start();
    scan_.start();
    return {};
  }
  Result<void> ready() override { return store_->health(); }
  void write_metrics(metrics::TextWriter& out) override {
    store_->write_metrics(out);
    scan_.write_metrics(out);
  }
  void stop() override {
    scan_.stop();
    store_->stop();
  }

 private:
  Call call_for(const Request& request) { return {request, *store_, options_, Rights(services::user_of(request))}; }

  void add_route(const std::string& path, const Operation& operation) {
    if (operation.shortcut == nullptr) {
      context_.router().add(operation.method, path, std::bind_front(&RegistryService::serve, this, operation),
                            {.audit = http::Audit::denials, .accepts = operation.accepts});
    } else {
      context_.router().add_async(operation.method, path,
                                  std::bind_front(&RegistryService::serve_on_loop, this, operation),
                                  {.run = http::Run::loop, .accepts = operation.accepts});
    }
  }

  Response serve(const Operation& operation, const Request& request) {
    Call call = call_for(request);
    const Outcome<Json> outcome = run(operation, call);
    if (operation.is_change()) {
      using enum services::AuditEvent::Outcome;
      const auto result = outcome ? done : outcome.error().status() == 403 ? denied : failed;
      const std::string& resource = request.parameter("resource");
      const std::string& named = outcome ? (*outcome)["resourceId"].text() : resource;
      const std::string object = !resource.empty() ? resource : !named.empty() ? named : call.scope();
      context_.audit(request, {action_of(operation, request), object, result});
    }
    return response_for(request, outcome, operation.reply);
  }

  Outcome<Json> run(const Operation& operation, Call& call) {
    const auto freshness = store_->refresh();
    if (!freshness) return std::unexpected(freshness.error());
    call.freshness = *freshness;
    Outcome<Json> outcome = operation.handler(call);
    // Clients take these as final, so they must not come from an outdated state. A new reference can give a right.
    const bool is_final = !outcome && (outcome.error().status() == 404 || outcome.error().status() == 403);
    if (is_final && call.freshness == Freshness::unknown) {
      call.freshness = Freshness::current;
      const auto caught_up = store_->catch_up();
      outcome = caught_up ? operation.handler(call) : std::unexpected(caught_up.error());
    }
    return outcome;
  }

  void serve_on_loop(const Operation& operation, const http::ExchangePtr& exchange) {
    const Request& request = exchange->request();
    if (Json reply = store_->ready() ? operation.shortcut(call_for(request)) : Json(); !reply.is_null()) {
      exchange->respond(response_for(request, std::move(reply)));
      return;
    }
    auto job = [this, &operation, exchange] { exchange->respond(serve(operation, exchange->request())); };
    if (const auto queued = lookups_.submit(std::move(job), request.usage->user()); !queued)
      exchange->respond(format_error(queued.error().status, queued.error().message));
  }

  void add_server_routes() {
    http::Router& router = context_.router();
    const auto add_constant = [&](std::string_view method, std::string_view path, const Json& body) {
      router.add(method, path, [body](const Request& request) { return response_for(request, body); },
                 {.run = http::Run::loop, .audit = http::Audit::denials});
    };
    add_constant("GET", "/", Json::object());
    add_constant("POST", "/", Json::object());
    add_constant("GET", "/contexts/{context}", Json::object());
    add_constant("GET", "/v1/metadata/version", Json::object({{"version", HIGHWATER_VERSION}, {"commitId", ""}}));
    add_constant("GET", "/v1/metadata/deployment",
                 Json::object({{"attributes", Json::array({"deploymentScope:opensource"})}}));
    router.add("GET", "/v1/metadata/id",
               [this](const Request& request) { return response_for(request, cluster_ids()); });
    for (const char* path : {"/status/ready", "/_health"})
      router.add("GET", path, std::bind_front(&RegistryService::health, this), {.access = http::Access::open});
  }

  Response health(const Request& request) {
    if (!store_->ready()) return format_error(503, "The schemas are not loaded yet");
    return response_for(request, Json::object({{"healthy", true}}));
  }

  Outcome<Json> cluster_ids() const {
    auto admin = kafka::Admin::open(context_.client_config(), context_.runtime());
    const auto cluster = admin ? admin->describe_cluster() : std::unexpected(admin.error());
    if (!cluster) return refuse(Code::store, cluster.error().text);
    const Json clusters = Json::object({{"kafka-cluster", cluster->id}, {"schema-registry-cluster", cluster_name_}});
    return Json::object({{"scope", Json::object({{"path", Json::array()}, {"clusters", clusters}})}, {"id", ""}});
  }

  services::Context& context_;
  ApiOptions options_;
  std::string cluster_name_;
  std::unique_ptr<Store> store_;
  SchemaScan scan_;
  http::ThreadPool lookups_;  // for what the event loop cannot answer at once
};

Result<std::unique_ptr<services::Service>> create(services::Context& context) {
  check_extensions(context);
  auto store = Store::open(read_store_options(context), context.runtime(), context.log());
  if (!store) return std::unexpected(store.error());
  return std::make_unique<RegistryService>(context, std::move(*store));
}

Properties dev_settings(const services::DevEnvironment& environment) {
  return {{"kafkastore.topic.replication.factor", environment.brokers < 3 ? std::to_string(environment.brokers) : "3"}};
}

}  // namespace
}  // namespace highwater::registry

namespace highwater::services {

ServiceSpec registry_service() {
  return {.verb = "registry",
          .title = "Schema Registry",
          .port = 8081,
          .client_prefixes = {"kafkastore."},
          .error_format = registry::format_error,
          .create = registry::create,
          .dev_settings = registry::dev_settings};
}

}  // namespace highwater::services
