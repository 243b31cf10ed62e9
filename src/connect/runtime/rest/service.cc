// The service `highwater connect`: a worker, its REST API and its metrics.

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/program/text_file.h"
#include "connect/api/connector_file.h"
#include "connect/runtime/cluster/job_metrics.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/rest/api.h"

namespace highwater::connect {
namespace {

Result<ConfigWriter::Change> read_connector_file(const std::string& path, const WorkerConfig& worker) {
  HW_ASSIGN(const auto text, program::read_text_file(path));
  HW_ASSIGN(const auto body, or_failure(parse_connector_file(text), path + ": "));
  if (const auto known = http::MemberRules(creation_members).check(body.dump()); !known)
    return failure(path + ": " + known.error().text);
  auto change = parse_creation(body);
  const std::string error = change ? parse_connector_config(change->config, worker).error_text() : change.error().text;
  if (!error.empty()) return failure(path + ": " + error);
  return std::move(*change);
}

void write_owner_metrics(metrics::TextWriter& out, const Connectors& connectors) {
  for (const auto& [name, state] : connectors) {
    const metrics::Labels labels{{"connector", name}, {"owner", state->owner.principal}};
    const ConnectorClass* type = find_connector_class(trimmed_value(state->config, "connector.class"));
    out.gauge("highwater_connect_connector_info", "1 per connector; reported by the leader.")
        .add(labels.with("class", type == nullptr ? "" : type->name), 1);
    out.gauge(
           "highwater_connect_connector_held",
           "1 if the connector is paused because its owner was removed or lacks a permission; reported by the leader.")
        .add(labels, state->pause_cause.empty() ? 0 : 1);
  }
}

class ConnectService final : public services::Service {
 public:
  ConnectService(services::Context& context, WorkerConfig config, std::vector<ConfigWriter::Change> connectors)
      : connectors_(std::move(connectors)),
        logs_(context.log_sink()),
        worker_(Worker::create(std::move(config), logs_,
                               [this](std::string_view logger, std::string_view name) {
                                 if (const auto level = log_level(name)) logs_.set(logger, *level);
                               })),
        owners_(context, *worker_),
        api_(context, *worker_, owners_, logs_) {
    for (const auto add : {add_worker_routes, add_config_routes, add_status_routes, add_offset_routes, add_use_routes,
                           add_verify_routes, add_migration_routes, add_plugin_routes, add_capture_routes})
      add(api_);
  }

  Result<void> start() override {
    worker_->on_leadership([this] { owners_.check_before_jobs(); });
    if (auto started = worker_->start(); !started) return started;
    for (const ConfigWriter::Change& connector : connectors_) {
      const auto created = worker_->writer().put(connector);
      if (created) continue;
      stop();
      return failure(created.error().text);
    }
    owners_.start();
    return {};
  }

  Result<void> ready() override { return worker_->ready(); }

  void write_metrics(metrics::TextWriter& out) override {
    const auto view = worker_->view();
    out.gauge("highwater_connect_leader", "1 if this worker is the group leader.").add(view->is_leader ? 1 : 0);
    out.gauge("highwater_connect_workers", "Workers in the group.").add(view->workers.size());
    out.gauge("highwater_connect_generation", "Generation of the worker group.").add(view->generation);
    out.gauge("highwater_connect_unassigned",
              "Connectors and tasks that stay unassigned in case their worker, which left the group, returns.")
        .add(view->waiting.size());
    const TaskEnvironment& environment = worker_->environment();
    for (const auto& [kind, log] :
         {std::pair{"config", &environment.configs.log()}, std::pair{"offset", &environment.offsets.log()},
          std::pair{"status", &environment.statuses.log()}})
      out.counter("highwater_connect_stray_records_total", "Malformed records in the worker's topics.")
          .add({{"topic", kind}}, log->stray_records());
    write_job_metrics(out, {}, worker_->jobs());
    const Connectors connectors = environment.configs.snapshot().connectors;
    if (view->is_leader) write_owner_metrics(out, connectors);
    for (const auto& [id, report] : worker_->jobs().reports()) {
      const auto state = connectors.find(id.connector);
      const bool is_paused = state != connectors.end() && state->second->target != TargetState::started;
      report->write_metrics(out, is_paused ? TaskReport::Activity::paused : TaskReport::Activity::running);
    }
  }

  void stop() override {
    api_.cancel();
    worker_->stop();
    owners_.stop();
  }

 private:
  std::vector<ConfigWriter::Change> connectors_;  // of a standalone worker's command line
  LogControl logs_;
  std::unique_ptr<Worker> worker_;
  Owners owners_;
  Api api_;
};

Result<std::unique_ptr<services::Service>> create_service(services::Context& context) {
  WorkerConfig config = read_worker_config(context);
  const ConnectorConfig converters = parse_worker_converters(config);
  if (!converters.errors.empty()) return failure(config.secrets.redact(converters.error_text()));
  for (const auto& entry : converters.warnings) context.log().warn("{}", entry.second);
  if (!config.is_standalone && !context.extra_files().empty())
    return failure("Only connect-standalone takes connector files; use `highwater connector create FILE`");
  std::vector<ConfigWriter::Change> connectors;
  for (const std::string& path : context.extra_files()) {
    HW_ASSIGN(auto connector, read_connector_file(path, config));
    connectors.push_back(std::move(connector));
  }
  return std::make_unique<ConnectService>(context, std::move(config), std::move(connectors));
}

Properties dev_settings(const services::DevEnvironment& environment) {
  // Users put the files of sources here. After a failure, a connector reports the file that it cannot open.
  std::error_code ignored;
  std::filesystem::create_directories(environment.directory, ignored);
  Properties settings{{"highwater.file.allowed.paths", environment.directory},
                      {std::string(restricted_files_key), environment.directory + "/restricted"},
                      {"offset.flush.interval.ms", "1000"},
                      {"scheduled.rebalance.max.delay.ms", "0"},
                      {"session.timeout.ms", "6000"},
                      {"heartbeat.interval.ms", "1000"},
                      {"offset.storage.partitions", "1"},
                      {"status.storage.partitions", "1"}};
  for (const std::string topic : {"config", "offset", "status"})
    settings[topic + ".storage.replication.factor"] = std::to_string(std::min(environment.brokers, 3));
  if (environment.registry_url.empty()) return settings;
  settings["highwater.converter.schema.registry.url"] = environment.registry_url;
  for (const auto& [key, value] : environment.http_client)
    settings[(key.starts_with("ssl.") ? "highwater.converter.schema.registry." : "highwater.converter.") + key] = value;
  return settings;
}

}  // namespace
}  // namespace highwater::connect

namespace highwater::services {

ServiceSpec connect_service() {
  return {.verb = "connect",
          .title = "Connect",
          .port = 8083,
          .takes_extra_files = true,
          .create = connect::create_service,
          .dev_settings = connect::dev_settings};
}

}  // namespace highwater::services
