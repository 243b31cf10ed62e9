#include "broker/node/process/run_node.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <memory>
#include <optional>
#include <system_error>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/node/config/load.h"
#include "broker/node/config/takeover_warnings.h"
#include "broker/node/node.h"
#include "broker/node/process/core_count.h"
#include "broker/node/process/dev_cluster.h"
#include "broker/node/process/dev_layout.h"
#include "broker/node/process/dev_services.h"
#include "broker/node/process/dial_settings.h"
#include "broker/node/process/first_start.h"
#include "broker/node/process/host_facts.h"
#include "broker/node/process/last_clock.h"
#include "broker/node/process/memory_budgets.h"
#include "broker/node/process/monitoring_start.h"
#include "broker/node/process/peer_names.h"
#include "broker/node/process/process_reporter.h"
#include "broker/node/process/remote_store.h"
#include "broker/node/process/throttling_watch.h"
#include "broker/node/security.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/utf8.h"
#include "common/io/address_text.h"
#include "common/io/linux/cores.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/io/linux/memory_governor.h"
#include "common/io/linux/resource_limits.h"
#include "common/io/linux/volume_calls.h"
#include "common/io/linux/volume_table.h"
#include "common/io/tls/counted_memory.h"
#include "common/machines/configs/values.h"
#include "common/program/daemon/descriptor_limit.h"
#include "common/program/daemon/signals.h"
#include "common/program/daemon/supervisor.h"

namespace highwater::node {
namespace {

Instant precise_now() {
  return {std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count()};
}

// The rule is in docs/cluster/memory.md, under "Large batches".
void warn_of_large_batches(const configs::BrokerSettings& settings, std::int64_t memory_bytes, std::size_t cores,
                           const Logger& logger) {
  const std::int64_t allowed =
      configs::ConfigReader(configs::Scope::broker, settings.text).integer("message.max.bytes");
  const std::int64_t safe = memory_bytes / (16 * static_cast<std::int64_t>(cores));
  if (!settings.text.contains("message.max.bytes") || allowed <= safe) return;
  logger.warn(
      "message.max.bytes is {}, but with {} MiB of memory and {} core(s), concurrent batches above {} bytes can "
      "exhaust the node's memory. Lower it, or give the node more memory.",
      allowed, memory_bytes >> 20, cores, safe);
}

// Which nodes make directories that are empty ready by themselves; others fail and say how it is done.
enum class FormatsEmpty : std::uint8_t { none, whole_cluster, any };

struct Manner {
  FormatsEmpty formats_empty = FormatsEmpty::none;
  FirstStart first;  // of those
  bool tells_first_steps = false;
  const DevSecurity* dev_security = nullptr;
  DevServices* services = nullptr;
  AddressFile* addresses = nullptr;  // set if `services` is
  int ready = -1;                    // a descriptor that gets a byte and the metrics URL when clients are served
};

std::string clients_table(const Node& node) {
  std::string table;
  for (const BoundListener& listener : node.listeners())
    table += fmt::format("  {:<12} {:<28} {}\n", listener.name, io::address_text(listener.advertised),
                         configs::security_protocol_name(listener.protocol));
  return table;
}

engine::RunOnThread make_validation_thread() {
  return std::bind_front(&io::BlockingWorker::run, std::make_shared<io::BlockingWorker>("hw-validation"));
}

// Runs one node on its cores. Lives on the stack of the main thread.
class NodeProcess final : public program::SignalListener {
 public:
  NodeProcess(const LoadedConfig& config, io::Cores& cores, program::LogWriter& log,
              const program::Supervisor& supervisor, std::size_t descriptors,
              std::shared_ptr<const NodeSecurity> security, Instant (*metrics_clock)(),
              engine::RemoteStorageDeps remote_storage, const StartClock& clock, const MemoryGauge& memory)
      : config_(config),
        cores_(cores),
        reactor_(cores.reactor(0)),
        writer_(log),
        supervisor_(supervisor),
        log_(log, "kafka.server.KafkaRaftServer", fmt::format("[KafkaRaftServer nodeId={}] ", config.settings.node_id)),
        reporter_(log, config.settings, security),
        host_(read_host_facts(config.settings, descriptors)),
        node_(config.settings,
              NodeDeps{reactors_of(cores), log, program::log_files_per_core(descriptors, cores.size()),
                       program::connections_max(descriptors), precise_now, std::move(security), metrics_clock,
                       std::move(remote_storage), VolumeCalls{io::allocate_file, io::device_of}, clock.record, host_,
                       make_validation_thread, &memory}),
        begun_(reactor_.now()),
        tasks_(reactor_.ready()) {}

  ExitStatus run(const Manner& manner, monitoring::Endpoint* endpoint) {
    monitoring_ = endpoint;
    if (monitoring_ != nullptr) monitoring_->on_starting(node_.status());
    // Its lookups take threads, so it comes after those that a node cannot do without.
    peer_names_ = std::make_unique<PeerNames>(config_.settings, cores_, log_);
    node_.set_process_source(reporter_);
    for (const std::string& warning : config_.warnings) log_.named("kafka.server.KafkaConfig").warn("{}", warning);
    for (const std::string& warning : jvm_warnings(java_options_of_environment(), config_.settings.text))
      log_.warn("{}", printable(warning));
    tasks_.spawn(watch_throttling(reactor_, host_.throttled_percent));
    tasks_.spawn(start(manner));
    // A signal during the start is heard when the start is over: half-made nodes are not stopped, they are finished.
    // Only the wait for a controller may take for ever.
    while (!started_) reactor_.run_until([this] { return started_.has_value(); }, forever);
    if (!*started_ && stop_asked_) return stop() ? ExitStatus::clean : ExitStatus::error;
    if (!*started_) {
      log_.error("Fatal error during startup: {}", started_->error().text);
      writer_.flush();
      print_to(stderr, "highwater: {}\n", started_->error().text);
      stop();
      return ExitStatus::error;
    }
    peer_names_->follow(*node_.components().publisher);
    if (const auto warning = old_clients_warning(node_.components().publisher->image()->metadata_version()))
      log_.warn("{} `highwater status` lists the clients that try to use those versions.", *warning);
    if (monitoring_ != nullptr) monitoring_->on_started(node_.components());
    reporter_.on_started(node_.components(), monitoring_);
    announce(manner);
    if (!stop_asked_) tasks_.spawn(watch());
    if (const auto patience = supervisor_.patience()) tasks_.spawn(tell_life(Duration::from_ms(patience->ms() / 4)));
    if (manner.addresses != nullptr) publish_address(*manner.addresses);
    if (manner.services != nullptr && !stop_asked_) run_services(manner);
    if (manner.addresses != nullptr && manner.addresses->is_pending() && !stop_asked_ && failure_.empty())
      failure_ = manner.addresses->failure_text();
    may_stop_ = true;
    while (!stop_asked_ && failure_.empty())
      reactor_.run_until([this] { return !failure_.empty() || stop_asked_; }, forever);
    if (!failure_.empty()) print_to(stderr, "highwater: {}\n", failure_);
    const bool clean = stop();
    return failure_.empty() && clean ? ExitStatus::clean : ExitStatus::error;
  }

  void on_stop_signal(int number) override {
    reactor_.post([this, number] {
      stop_asked_ = true;
      stop_signal_ = number;
      log_.info("Received a request to stop; shutting down");
      if (!started_) node_.give_up_start();
      if (may_stop_) begin_stop();
    });
  }
  void on_quit() override { log_.info("SIGQUIT ignored: there is no JVM thread dump"); }

  void print_first_steps(const DevSecurity* security) {
    for (const BoundListener& listener : node_.listeners()) {
      if (config_.settings.is_controller_listener(listener.name)) continue;
      const std::string address = io::address_text(listener.advertised);
      if (security != nullptr)
        return writer_.write_plain(fmt::format("\nHighwater is ready at {}. Data is in {}. Stop the node with ^C.\n{}",
                                               address, config_.settings.log_dirs.front(),
                                               security->instructions(address)));
      writer_.write_plain(fmt::format(
          "\nHighwater is ready. Clients connect to {0}, with any Kafka client. Data is in {1}.\nThree commands to try "
          "in another terminal, with Debian's package kcat:\n\n  echo 'hello:water' | kcat -P -b {0} -t first -K :\n  "
          "kcat -C -b {0} -t first -o "
          "beginning -e -K :\n  kcat -G readers -b {0} -X auto.offset.reset=earliest first\n\nThe last one reads as "
          "a group and resumes where it stopped. Stop the node with ^C.\n\n",
          address, config_.settings.log_dirs.front()));
      return;
    }
  }

  void measure_on_loop(io::MemoryGovernor& governor) { tasks_.spawn(keep_measuring(governor)); }

  // SIGTERM, SIGINT, SIGHUP, or 0 when the node ended by itself.
  int stop_signal() const { return stop_signal_; }

 private:
  static constexpr Duration forever = Duration::from_seconds(3600);

  static std::vector<io::Reactor*> reactors_of(io::Cores& cores) {
    std::vector<io::Reactor*> reactors;
    for (std::size_t core = 0; core < cores.size(); ++core) reactors.push_back(&cores.reactor(core));
    return reactors;
  }

  io::Task<void> start(const Manner& manner) {
    Result<void> outcome;
    const Logger log = log_.named("kafka.server.StorageTool");
    if (manner.formats_empty == FormatsEmpty::any)
      outcome = co_await format_when_empty(reactor_, config_.settings, manner.first, log);
    if (manner.formats_empty == FormatsEmpty::whole_cluster && is_whole_cluster(config_.settings))
      outcome = co_await format_on_first_start(reactor_, config_.settings, supervisor_.state_directory(), log);
    if (outcome) outcome = co_await node_.start();
    started_.emplace(std::move(outcome));
  }

  io::Task<void> keep_measuring(io::MemoryGovernor& governor) {
    for (;;) co_await reactor_.sleep_until(reactor_.now() + governor.step());
  }

  io::Task<void> watch() {
    auto failed = co_await node_.failed();
    failure_ = std::move(failed);
    if (may_stop_) begin_stop();
  }

  // A core that has not turned since it was asked keeps this silent: then the supervisor starts the node anew.
  io::Task<void> tell_life(Duration interval) {
    const auto turned = std::make_shared<std::atomic<std::size_t>>(cores_.size());
    for (;;) {
      if (turned->load() == cores_.size()) {
        supervisor_.tell_alive();
        turned->store(0);
        for (std::size_t core = 0; core < cores_.size(); ++core)
          cores_.reactor(core).post([turned] { turned->fetch_add(1); });
      }
      co_await reactor_.sleep_until(reactor_.now() + interval);
    }
  }

  io::Task<void> shut_down() {
    auto outcome = co_await node_.stop();
    stopped_.emplace(std::move(outcome));
  }

  // Also called within the loop, because the main thread may be in a write to a hung disk (io::StandbyThread).
  void begin_stop() {
    if (std::exchange(is_stopping_, true)) return;
    supervisor_.tell_stopping();
    peer_names_->stop_following();
    if (monitoring_ != nullptr) monitoring_->on_stopping();
    reporter_.on_stopping();
    tasks_.spawn(shut_down());
  }

  bool stop() {
    begin_stop();
    while (!stopped_) reactor_.run_until([this] { return stopped_.has_value(); }, forever);
    if (!*stopped_) log_.error("The shutdown was not clean: {}", stopped_->error().text);
    log_.info("shut down completed");
    return stopped_->has_value();
  }

  void announce(const Manner& manner) {
    log_.info("Kafka Server started");
    log_.info("Ready after {} ms. Clients connect to:\n{}", (reactor_.now() - begun_).ms(), clients_table(node_));
    if (manner.tells_first_steps) print_first_steps(manner.dev_security);
    if (manner.tells_first_steps && monitoring_ != nullptr)
      writer_.write_plain(fmt::format("Metrics: {}/metrics\n", monitoring_->urls().front()));
    supervisor_.tell_ready();
    // Whoever waits for it may be gone.
    const std::string news = "1" + metrics_url();
    if (manner.ready >= 0) static_cast<void>(write(manner.ready, news.data(), news.size()) + close(manner.ready));
  }

  std::string metrics_url() const { return monitoring_ != nullptr ? monitoring_->urls().front() : ""; }

  void publish_address(AddressFile& addresses) const {
    for (const BoundListener& listener : node_.listeners())
      if (!config_.settings.is_controller_listener(listener.name))
        return addresses.set_nodes(
            {{config_.settings.node_id, getpid(), io::address_text(listener.advertised), metrics_url()}});
  }

  // Returns when the services have ended. The node serves until then.
  void run_services(const Manner& manner) {
    const std::string_view protocol = manner.dev_security != nullptr ? "SASL_SSL" : "PLAINTEXT";
    const auto& listeners = node_.listeners();
    const auto usable = std::ranges::find_if(listeners, [&](const BoundListener& listener) {
      return !config_.settings.is_controller_listener(listener.name) &&
             configs::security_protocol_name(listener.protocol) == protocol;
    });
    if (usable == listeners.end())
      return log_.info("Running without services such as Schema Registry and Connect: they need a {} listener",
                       protocol);
    DevServices& services = *manner.services;
    services.start(io::address_text(usable->advertised), metrics_url());
    const auto is_ending = [this] { return !failure_.empty() || stop_asked_; };
    const auto interval = [&manner] { return Duration::from_ms(manner.addresses->is_pending() ? 20 : 1000); };
    while (services.is_running() && !reactor_.run_until(is_ending, interval())) services.supervise();
    while (!services.stop()) reactor_.run_for(Duration::from_ms(5));
  }

  const LoadedConfig& config_;
  io::Cores& cores_;
  io::LinuxReactor& reactor_;
  program::LogWriter& writer_;
  const program::Supervisor& supervisor_;
  monitoring::Endpoint* monitoring_ = nullptr;
  Logger log_;
  std::unique_ptr<PeerNames> peer_names_;
  ProcessReporter reporter_;
  const server::HostFacts host_;
  Node node_;
  const Instant begun_;
  std::optional<Result<void>> started_;
  std::optional<Result<void>> stopped_;
  std::string failure_;
  bool stop_asked_ = false;
  bool may_stop_ = false;  // the node has started, and no service of `dev` runs
  bool is_stopping_ = false;
  int stop_signal_ = 0;
  io::TaskGroup tasks_;  // last: its frames go first
};

std::shared_ptr<io::VolumeTable> volumes_of(const configs::BrokerSettings& settings) {
  std::vector<std::string> directories{settings.metadata_log_dir};
  if (settings.is_broker) directories.insert(directories.end(), settings.log_dirs.begin(), settings.log_dirs.end());
  return std::make_shared<io::VolumeTable>(directories);
}

std::string_view file_engine_name(const io::LinuxReactor& reactor, const io::VolumeTable& volumes) {
  if (volumes.access().size() > 1) return "separate I/O threads for each volume";
  return reactor.file_engine() == io::FileEngineKind::io_uring ? "io_uring" : "threads";
}

ExitStatus run(LoadedConfig& config, const program::LogOptions& log_options, const Manner& manner,
               AfterSignal after_signal) {
  program::block_signals();
  io::tls::count_openssl_memory();
  const program::Supervisor supervisor = program::Supervisor::from_environment();
  program::LogWriter log(log_options);
  const Logger logger(log, "kafka.server.KafkaRaftServer");
  const auto security = NodeSecurity::load(config.settings, logger);
  const auto http_settings =
      security ? monitoring::read_endpoint_settings(config.settings, **security) : std::unexpected(security.error());
  if (!http_settings) {
    print_to(stderr, "highwater: {}\n", http_settings.error().text);
    return ExitStatus::bad_configuration;
  }
  const std::size_t descriptors = program::raise_descriptor_limit();
  const std::size_t reactors = core_count(
      config.settings, {static_cast<std::size_t>(io::usable_cpus()), io::usable_memory_bytes(), descriptors});
  auto remote_storage = open_remote_store(config.settings.text, reactors);
  if (!remote_storage) {
    print_to(stderr, "highwater: {}\n", printable(remote_storage.error().text));
    return ExitStatus::bad_configuration;
  }
  remote_storage->directories_created_ns = read_creation_times(config.settings.log_dirs);
  const StartClock clock = check_clock(config.settings, logger);
  const auto volumes = volumes_of(config.settings);
  auto cores = io::Cores::start(reactors, {.spin = {}, .doubted_ms = clock.doubted_ms, .volume_table = volumes});
  if (!cores) {
    print_to(stderr, "highwater: {}\n", cores.error().text);
    return ExitStatus::error;
  }
  for (std::size_t core = 0; core < (*cores)->size(); ++core)
    io::set_dial_options((*cores)->reactor(core), dial_options(config.settings.text));
  logger.info("Highwater {} (Kafka 4.4); {} core(s), file I/O through {}", HIGHWATER_VERSION, (*cores)->size(),
              file_engine_name((*cores)->reactor(0), *volumes));
  const io::CgroupLimits limits = io::read_cgroup_limits();
  scale_limits_to_cores(config.settings, reactors);
  const auto memory_bytes = static_cast<std::int64_t>(io::usable_memory_bytes());
  fit_memory_budgets(config.settings, {.cpus = limits.cpus, .memory_bytes = memory_bytes}, (*cores)->size());
  if (limits.memory_bytes)
    logger.info("The default memory budgets are derived from the cgroup's limit of {} MiB", *limits.memory_bytes >> 20);
  warn_of_large_batches(config.settings, memory_bytes, (*cores)->size(), logger);
  const auto by_default = manner.formats_empty == FormatsEmpty::any ? MonitoringDefault::on : MonitoringDefault::off;
  const bool measures = !http_settings->listeners.empty() || uses_default_endpoint(by_default, config.settings);
  io::MemoryGovernor governor(logger.named("highwater.MemoryGovernor"));
  NodeProcess process(config, **cores, log, supervisor, descriptors, *security, measures ? precise_now : nullptr,
                      std::move(*remote_storage), clock, governor.gauge());
  const program::SignalWatch signals(process);
  // After the threads that a node cannot do without.
  if (!governor.start_thread()) process.measure_on_loop(governor);
  const auto endpoint = start_monitoring(*http_settings, by_default, config.settings, *security, log);
  if (!endpoint) {
    print_to(stderr, "highwater: {}\n", endpoint.error().text);
    return ExitStatus::error;
  }
  const ExitStatus status = process.run(manner, endpoint->get());
  if (status != ExitStatus::clean || after_signal == AfterSignal::status_clean) return status;
  if (process.stop_signal() == SIGHUP) return ExitStatus::hung_up;
  return process.stop_signal() == SIGINT ? ExitStatus::interrupted : ExitStatus::terminated;
}

ExitStatus load_and_run(const ConfigSources& sources, const program::LogOptions& log, const Manner& manner,
                        AfterSignal after_signal) {
  auto config = load_config(sources);
  if (!config) {
    print_to(stderr, "highwater: {}\n", config.error().text);
    return ExitStatus::bad_configuration;
  }
  if (const auto fits = fit_to_machine(config->settings); !fits) {
    print_to(stderr, "highwater: {}\n", fits.error().text);
    return ExitStatus::bad_configuration;
  }
  try {
    return run(*config, log, manner, after_signal);
  } catch (const std::system_error& error) {  // of std::thread, before any node exists
    print_to(stderr,
             "highwater: cannot create a thread: {}; raise the process limit (ulimit -u, or pids of the "
             "container)\n",
             error.what());
    return ExitStatus::error;
  }
}

}  // namespace

ExitStatus run_dev(const DevOptions& options) {
  // The other nodes' directories belong beside the first. After a final slash, earlier releases put them inside it.
  if (options.data.size() > 1 && options.data.ends_with('/') && access((options.data + "-2").c_str(), F_OK) != 0) {
    DevOptions without_slash = options;
    without_slash.data.pop_back();
    return run_dev(without_slash);
  }
  if (const int stored = nodes_of_stored_quorum(options); options.nodes < 3 && stored >= 3) {
    print_to(stderr, "highwater: {0} belongs to a cluster of {1} nodes: starting with --nodes {1}\n", options.data,
             stored);
    DevOptions all = options;
    all.nodes = stored;
    return run_dev(all);
  }
  AddressFile addresses(options);
  if (const auto prepared = addresses.prepare(); !prepared) {
    print_to(stderr, "highwater: {}\n", printable(prepared.error().text));
    return ExitStatus::error;
  }
  const Result<DevSecurity> created = options.secure ? DevSecurity::create(options) : DevSecurity();
  if (!created) {
    print_to(stderr, "highwater: {}\n", created.error().text);
    return ExitStatus::error;
  }
  const DevSecurity* const security = options.secure ? &*created : nullptr;
  if (security != nullptr) addresses.set_security_directory(security->directory());
  const auto store = dev_store_settings(options);
  if (!store) {
    print_to(stderr, "highwater: {}\n", printable(store.error().text));
    return ExitStatus::error;
  }
  if (options.nodes > 1) return run_dev_cluster(options, security, *store, addresses);
  configs::ConfigMap preset = dev_preset(options.data, options.port, options.listen);
  preset.insert(store->begin(), store->end());
  if (security != nullptr) security->apply(preset);
  DevServices services(options, security, addresses);
  const Manner manner{.formats_empty = FormatsEmpty::any,
                      .first = {},
                      .tells_first_steps = true,
                      .dev_security = security,
                      .services = options.no_services ? nullptr : &services,
                      .addresses = &addresses};
  return load_and_run({std::move(preset), "", options.overrides}, options.log, manner, AfterSignal::status_clean);
}

ExitStatus run_dev_member(const DevNode& node, const program::LogOptions& log) {
  const Manner manner{.formats_empty = FormatsEmpty::any, .first = node.first, .ready = node.ready};
  return load_and_run(node.configuration, log, manner, AfterSignal::status_clean);
}

ExitStatus run_server(const ServerOptions& options) {
  const Manner manner{.formats_empty = options.formats_empty ? FormatsEmpty::whole_cluster : FormatsEmpty::none,
                      .first = {}};
  return load_and_run({{}, options.config, options.overrides}, options.log, manner, options.after_signal);
}

}  // namespace highwater::node
