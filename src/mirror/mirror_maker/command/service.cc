#include "mirror/mirror_maker/command/service.h"

#include <fmt/core.h>
#include <unistd.h>

#include <filesystem>
#include <list>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/api/kafka_source.h"
#include "connect/runtime/cluster/job_metrics.h"
#include "connect/runtime/cluster/worker.h"
#include "connect/runtime/config/worker_host.h"
#include "service/host/client_settings.h"

namespace highwater::connect::mirror_maker {
namespace {

// A service gets only properties, so the file's keys travel under these.
constexpr std::string_view values_prefix = "file:";
constexpr std::string_view stored_prefix = "stored:";
constexpr Milliseconds upkeep_interval{2000};
constexpr std::int64_t restart_interval_ms = 30'000;

// The directories of the files that the flow's clients read.
AllowedPaths files_of(const MirrorFile& file) {
  std::vector<std::string> directories;
  for (const auto& [key, value] : file.values)
    if (const std::string_view path = file_of_client_key(key, trim(value)); !path.empty()) {
      const std::filesystem::path absolute = std::filesystem::absolute(path);
      std::error_code ignored;
      directories.push_back(absolute.parent_path());
      directories.push_back(std::filesystem::weakly_canonical(absolute, ignored).parent_path());
    }
  return {std::move(directories),
          "for files, which is derived from the key store paths in this node's MirrorMaker properties file,"};
}

Result<WorkerConfig> read_flow_worker(services::Context& context, const MirrorFile& file, const Flow& flow,
                                      std::set<std::string>& warnings) {
  services::Settings settings(flow.worker);
  const auto read_client = [&](const kafka::Config& base, std::string_view prefix) {
    kafka::Config client = services::read_kafka_config(settings, base, {&prefix, 1});
    if (const auto opened = kafka::Admin::open(client, context.runtime()); !opened)
      settings.reject("Kafka client", opened.error().text);
    return client;
  };
  const kafka::Config client = read_client({}, "");
  WorkerConfig config = read_worker_config(
      WorkerHost{context, settings, client, [&](std::string_view prefix) { return read_client(client, prefix); }});
  // Apache's also runs with a security setting that has no effect.
  for (const std::string& error : settings.errors()) {
    if (settings.has_bad_values()) return failure(fmt::format("Cluster {}: {}", flow.target, error));
    warnings.insert(fmt::format("Cluster {}: {}", flow.target, error));
  }
  for (const std::string& warning : settings.warnings())
    warnings.insert(fmt::format("Cluster {}: {}", flow.target, warning));
  config.id = fmt::format("{}/{}/{}-{}", http::machine_name(), flow.name(), getpid(), wall_clock_ms());
  config.files = files_of(file);
  HW_ASSIGN(config.providers, auth::ConfigProviders::read(file.values, auth::ReferenceSource::server_file));
  for (const Properties& connector : flow.connectors)
    if (const std::string errors = parse_connector_config(connector, config).error_text(); !errors.empty())
      return failure(fmt::format("{}: {}", flow.name(), errors.substr(0, errors.find('\n'))));
  return config;
}

// One worker. Whenever it becomes the leader, it stores this node's configuration of the connectors. So a changed file
// applies at the latest when all nodes have been restarted.
class RunningFlow {
 public:
  RunningFlow(services::Context& context, Flow flow, WorkerConfig config)
      : flow_(std::move(flow)),
        sink_(context.log_sink(), flow_.name()),
        log_(sink_, "org.apache.kafka.connect.mirror.MirrorMaker"),
        worker_(Worker::create(std::move(config), sink_, [](std::string_view, std::string_view) {})),
        upkeep_(context.runtime().create_task([this] { return step(); })) {}

  Result<void> start() {
    // At once, so that no task starts with the configuration of an earlier file.
    worker_->on_leadership([this] { is_configured_ = configure().has_value(); });
    HW_TRY(worker_->start());
    is_started_ = true;
    upkeep_.wake();
    return {};
  }

  void stop() {
    is_stopping_ = true;
    if (std::exchange(is_started_, false)) worker_->stop();
    upkeep_.stop();
    *has_stopped_ = true;
  }

  services::NeededCluster target() const {
    constexpr std::string_view no_prefix[] = {""};
    services::Settings worker(flow_.worker);
    return {services::read_kafka_config(worker, {}, no_prefix), has_stopped_};
  }

  Result<void> ready() const {
    Result<void> result = worker_->ready();
    if (result && worker_->view()->leader_url.empty()) result = failure("The worker has not joined its group yet");
    worker_->jobs().for_each([&](const JobId& id, const JobStatus& status, const TaskCounters*) {
      if (status.state == JobState::failed) result = failure(id.connector + " has failed; see /status");
    });
    return result ? result : failure(fmt::format("{}: {}", flow_.name(), result.error().text));
  }

  void write_metrics(metrics::TextWriter& out) const {
    write_job_metrics(out, {{"source", flow_.source}, {"target", flow_.target}}, worker_->jobs());
  }

  void add_statuses(Json& tasks) const {
    worker_->jobs().for_each([&](const JobId& id, const JobStatus& status, const TaskCounters*) {
      if (!id.is_task()) return;
      Json& task = tasks.push(Json::object(
          {{"flow", flow_.name()}, {"connector", id.connector}, {"id", id.task}, {"state", state_name(status.state)}}));
      if (!status.trace.empty()) task.add("trace", status.trace);
      status.add_progress_to(task);
    });
  }

 private:
  // The connectors of all flows have the same names.
  class FlowSink final : public LogSink {
   public:
    FlowSink(LogSink& sink, const std::string& flow) : sink_(sink), context_("[" + flow + "] ") {}
    LogLevel threshold() const override { return sink_.threshold(); }
    void write(const LogLine& line) override {
      if (line.level >= threshold())
        sink_.write({line.level, line.logger, context_ + std::string(line.context), line.text});
    }

   private:
    LogSink& sink_;
    std::string context_;
  };

  Milliseconds step() {
    const kafka::BlockingScope blocking;
    const ApiResult<> done = keep_up();
    const std::string problem = done ? "" : done.error().text;
    if (std::exchange(problem_, problem) != problem && !done && !is_stopping_) log_.warn("{}", problem);
    return upkeep_interval;
  }

  ApiResult<> keep_up() {
    if (worker_->view()->leader_url.empty()) HW_TRY(worker_->join());
    if (worker_->view()->is_leader && !is_configured_) {
      HW_TRY(configure());
      is_configured_ = true;
    }
    return monotonic_ms() >= restart_at_ms_ ? restart_failed_tasks() : ApiResult<>();
  }

  ApiResult<> configure() {
    if (const auto read = worker_->environment().configs.log().read_to_end(); !read)
      return api_error(500, read.error().text);
    for (const Properties& config : flow_.connectors) {
      const std::string& name = config.at("name");
      const ConnectorPtr stored = worker_->environment().configs.find(name);
      if (stored && stored->config == config) continue;
      HW_TRY(worker_->writer().put({.name = name, .mode = ConfigWriter::Mode::create_or_replace, .config = config}));
      log_.info("Stored the configuration of {}", name);
    }
    return {};
  }

  // There is no route with which a user could do it.
  ApiResult<> restart_failed_tasks() {
    restart_at_ms_ = monotonic_ms() + restart_interval_ms;
    std::vector<JobId> failed;
    worker_->jobs().for_each([&](const JobId& id, const JobStatus& status, const TaskCounters*) {
      if (status.state == JobState::failed) failed.push_back(id);
    });
    for (const JobId& id : failed) {
      log_.info("Restarting {}; failed tasks are restarted every {} seconds", id.text(), restart_interval_ms / 1000);
      HW_TRY(worker_->restart_task(id));
    }
    return {};
  }

  const Flow flow_;
  FlowSink sink_;
  Logger log_;
  std::unique_ptr<Worker> worker_;
  bool is_started_ = false;
  std::atomic<bool> is_stopping_ = false;
  std::shared_ptr<std::atomic<bool>> has_stopped_ = std::make_shared<std::atomic<bool>>(false);
  std::atomic<bool> is_configured_ = false;
  // Only for the steps.
  std::int64_t restart_at_ms_ = 0;
  std::string problem_;
  kafka::Task upkeep_;
};

class MirrorMakerService final : public services::Service, public services::SeveralClusters {
 public:
  explicit MirrorMakerService(services::Context& context) : context_(context) {
    context.router().add("GET", "/status", [this](const http::Request& request) { return status(request); });
  }

  void add(Flow flow, WorkerConfig config) { flows_.emplace_back(context_, std::move(flow), std::move(config)); }

  Result<void> start() override {
    for (RunningFlow& flow : flows_) {
      auto started = flow.start();
      if (started) continue;
      stop();
      return started;
    }
    return {};
  }

  Result<void> ready() override {
    for (const RunningFlow& flow : flows_) HW_TRY(flow.ready());
    return {};
  }

  void write_metrics(metrics::TextWriter& out) override {
    for (const RunningFlow& flow : flows_) flow.write_metrics(out);
  }

  std::vector<services::NeededCluster> needed_clusters() const override {
    std::vector<services::NeededCluster> targets;
    for (const RunningFlow& flow : flows_) targets.push_back(flow.target());
    return targets;
  }

  // All at once, so that a flow whose target is gone does not keep the others from committing.
  void stop() override {
    std::vector<std::jthread> stopping;
    for (RunningFlow& flow : flows_) stopping.emplace_back([&flow] { flow.stop(); });
  }

 private:
  http::Response status(const http::Request& request) {
    if (auto denied = context_.deny(request, {api::AclOperation::describe, api::AclResource::cluster}))
      return std::move(*denied);
    Json tasks = Json::array();
    for (const RunningFlow& flow : flows_) flow.add_statuses(tasks);
    return {200, "application/json", tasks.dump()};
  }

  services::Context& context_;
  std::list<RunningFlow> flows_;
};

Result<std::unique_ptr<services::Service>> create_mirror_maker(services::Context& context) {
  const MirrorFile file{context.settings().with_prefix(values_prefix), context.settings().with_prefix(stored_prefix)};
  HW_ASSIGN(FlowPlan plan, plan_flows(file, context.extra_files()));
  std::set<std::string> warnings(plan.warnings.begin(), plan.warnings.end());
  auto service = std::make_unique<MirrorMakerService>(context);
  for (Flow& flow : plan.flows) {
    HW_ASSIGN(WorkerConfig config, read_flow_worker(context, file, flow, warnings));
    service->add(std::move(flow), std::move(config));
  }
  for (const std::string& warning : warnings) context.log().warn("{}", printable(warning));
  return service;
}

}  // namespace

services::ServiceSpec service_spec() {
  return {.verb = "mirror-maker", .title = "MirrorMaker", .create = create_mirror_maker};
}

services::Launch service_launch(const MirrorFile& file, const FlowPlan& plan, std::vector<std::string> targets) {
  Properties properties = plan.listener;
  for (const auto& [key, value] : file.values) properties[std::string(values_prefix) + key] = value;
  for (const auto& [key, value] : file.stored) properties[std::string(stored_prefix) + key] = value;
  return {std::move(properties), "connect-distributed", std::move(targets)};
}

}  // namespace highwater::connect::mirror_maker
