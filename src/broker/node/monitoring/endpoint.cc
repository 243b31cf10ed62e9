#include "broker/node/monitoring/endpoint.h"

#include <openssl/crypto.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <atomic>
#include <expected>
#include <fstream>
#include <system_error>

#include "broker/node/listener_tls.h"
#include "broker/node/monitoring/collector.h"
#include "broker/node/monitoring/node_metrics.h"
#include "common/foundation/base/allocator.h"
#include "common/foundation/metrics/process.h"
#include "common/http/server/server.h"
#include "common/io/address_text.h"
#include "common/io/linux/clock.h"

namespace highwater::node::monitoring {
namespace {

// Fewer than the pool has threads, so that probes never wait for scrapes.
constexpr int scrapes_max = 8;
constexpr http::Limits endpoint_limits{
    .body_bytes = 1 << 10, .memory_bytes = std::size_t{1} << 30, .connections = 64, .pool_threads = 16};

// The numbers of Kafka's BrokerState.
enum class NodeState : std::uint8_t { starting = 1, running = 3, stopping = 7 };

http::Response plain_line(int status, std::string_view message) {
  return http::Response::text(status, std::string(message) + '\n');
}

http::Response probe_response(const Result<void>& result) {
  return result ? plain_line(200, "ok") : plain_line(503, result.error().text);
}

bool has_token(const http::Request& request, const std::string& token) {
  constexpr std::string_view scheme = "Bearer ";
  const std::string_view given = request.header("Authorization").value_or("");
  return given.size() == scheme.size() + token.size() &&
         http::equals_ignoring_case(given.substr(0, scheme.size()), scheme) &&
         CRYPTO_memcmp(&given[scheme.size()], token.data(), token.size()) == 0;
}

void write_certificates(const NodeSecurity& security, Report& out) {
  auto& expiry =
      out.gauge("highwater_certificate_expiry_timestamp_seconds", "Earliest expiry time of a listener's certificates.");
  for (const auto& listener : security.tls_listeners()) {
    const auto certificates = listener->certificates();
    const auto first = std::ranges::min_element(certificates, {}, &io::tls::CertificateInfo::not_after);
    if (first != certificates.end())
      expiry.add({{"listener", listener->name()}, {"subject", first->subject}}, first->not_after.ms / 1000);
  }
}

void write_disk_transfers(metrics::TextWriter& out) {
  constexpr std::pair<std::string_view, const char*> fields[] = {
      {"read_bytes", "Bytes read from disks since the start."},
      {"write_bytes", "Bytes written to disks since the start."},
      {"cancelled_write_bytes", "Bytes that were deleted before they reached a disk."},
      {"rchar", "Bytes of read system calls, including page cache hits; excludes io_uring."},
      {"wchar", "Bytes of write system calls; excludes io_uring."},
      {"syscr", "Read system calls; excludes io_uring."},
      {"syscw", "Write system calls; excludes io_uring."}};
  std::ifstream transfers("/proc/self/io");
  std::string key;
  for (std::int64_t count = 0; transfers >> key >> count;) {
    key.pop_back();  // the colon
    for (const auto& [name, help] : fields)
      if (key == name) out.gauge("kafka_server_kafkaserver_linux_disk_" + key, help).add(count);
  }
}

void write_disk_space(const std::string& directory, metrics::TextWriter& out) {
  struct statvfs space{};
  if (statvfs(directory.c_str(), &space) != 0) return;
  const metrics::Labels labels{{"path", directory}};
  out.gauge("highwater_log_dir_size_bytes", "Size of a log directory's file system.")
      .add(labels, space.f_blocks * space.f_frsize);
  out.gauge("highwater_log_dir_available_bytes", "Usable space of a log directory's file system.")
      .add(labels, space.f_bavail * space.f_frsize);
}

void write_reserve(const ReserveSample& reserve, metrics::TextWriter& out) {
  const metrics::Labels labels{{"path", reserve.path}};
  out.gauge("highwater_log_dir_usable_bytes", "Free space above the disk reserve; 0 while producers are refused.")
      .add(labels, reserve.usable_bytes);
  out.gauge("highwater_log_dir_reserve_file_bytes",
            "Size of the file that reserves disk space for use when the disk is full.")
      .add(labels, reserve.file_bytes);
  if (reserve.time_until_full.has_value())
    out.gauge("highwater_log_dir_time_until_full_seconds",
              "Estimated time until the disk is full and writes are rejected.")
        .add(labels, static_cast<double>(reserve.time_until_full->ms()) / 1000);
}

struct ResponseSink final : TextSink {
  explicit ResponseSink(http::Exchange& to) : exchange(to) {}
  bool write(std::string_view piece) override { return exchange.wait_writable() && exchange.write(piece); }

  http::Exchange& exchange;
};

struct StringSink final : TextSink {
  static constexpr std::size_t bytes_max = 16 << 20;
  bool write(std::string_view piece) override { return text.append(piece).size() < bytes_max; }

  std::string text;
};

class HttpEndpoint final : public Endpoint {
 public:
  HttpEndpoint(EndpointSettings options, const configs::BrokerSettings& settings,
               std::shared_ptr<const NodeSecurity> security, std::unique_ptr<http::Server> listening)
      : options_(std::move(options)),
        settings_(settings),
        security_(std::move(security)),
        server_(std::move(listening)) {
    if (server_ == nullptr) return;
    for (std::size_t i = 0; i < options_.listeners.size(); ++i)
      urls_.push_back((options_.listeners[i].tls ? "https://" : "http://") + io::address_text(server_->addresses()[i]));
    http::Router& router = server_->router();
    router.add("GET", "/", [](const http::Request&) {
      return plain_line(200, "Highwater node: /metrics /healthz /readyz /readyz/in-sync");
    });
    router.add("GET", "/healthz", [this](const http::Request&) { return probe_response(check_alive()); });
    router.add("GET", "/readyz", [this](const http::Request&) { return get_readiness(); });
    router.add("GET", "/readyz/in-sync",
               [this](const http::Request&) { return probe_response(check_running(&Collector::check_in_sync)); });
    router.add_async("GET", "/metrics", [this](const http::ExchangePtr& exchange) { get_metrics(*exchange); },
                     {.accepts = {"dialect"}});
    server_->start();
  }

  const std::vector<std::string>& urls() const override { return urls_; }

  void on_starting(const server::NodeStatus& status) override { status_ = &status; }

  void on_started(Components components) override {
    collector_ = std::make_unique<Collector>(std::move(components), settings_, security_->inter_broker());
    state_ = NodeState::running;
  }

  void on_stopping() override {
    if (state_.exchange(NodeState::stopping) == NodeState::running) collector_->close();
  }

  std::string metrics_text() override {
    const auto taken = scrape(Dialect::strimzi);
    if (!taken) return "# " + taken.error().body;
    StringSink sink;
    if (server_ == nullptr)
      sink.text = "# Requests and traffic are measured only if highwater.http.listeners is set.\n";
    if (!(*taken)->report.send(sink)) sink.text += "# The remaining output was truncated.\n";
    return std::move(sink.text);
  }

 private:
  // A supervisor must not kill a node for recovering or for shutting down.
  Result<void> check_alive() {
    if (state_ != NodeState::running) return {};
    const Result<void> alive = collector_->check_alive();
    return state_ == NodeState::running ? alive : Result<void>();
  }

  Result<void> check_running(Result<void> (Collector::*check)()) {
    if (state_ == NodeState::starting) return failure(with_trouble("the node is starting"));
    if (state_ == NodeState::stopping) return failure("the node is stopping");
    return (*collector_.*check)();
  }

  // A split cluster stays ready: each part serves its clients, and only the operator can choose one.
  http::Response get_readiness() {
    const Result<void> ready = check_running(&Collector::check_ready);
    const bool is_split = ready && !status_.load()->membership().other_quorums.empty();
    return is_split ? plain_line(200, with_trouble("ok")) : probe_response(ready);
  }

  std::string with_trouble(const std::string& state) const {
    const server::NodeStatus* const status = status_;
    if (status == nullptr) return state;
    const server::NodeStatus::Membership own = status->membership();
    if (own.is_id_in_use)
      return fmt::format(
          "{}. Another broker is registered with node.id {}. Unless that is this node's previous process, whose "
          "session ends soon, stop one of the two and give it an id of its own",
          state, settings_.node_id);
    return own.quorum_trouble.empty() ? state : state + ". " + own.quorum_trouble;
  }

  // The report's streams read the snapshot.
  struct Scrape {
    std::optional<Snapshot> snapshot;
    Report report;
  };

  std::optional<http::Response> refusal_of(const http::Request& request) const {
    if (!options_.allows_anonymous && options_.token.empty()) return plain_line(403, secured_node_advice);
    if (!options_.allows_anonymous && !has_token(request, options_.token)) {
      http::Response denied = plain_line(401, "Send the value of highwater.http.token as a bearer token.");
      denied.headers.push_back({"WWW-Authenticate", "Bearer"});
      return denied;
    }
    const std::string_view dialect = request.query("dialect").value_or("strimzi");
    if (dialect != "strimzi" && dialect != "confluent")
      return plain_line(400, "The dialect must be strimzi or confluent.");
    return std::nullopt;
  }

  void get_metrics(http::Exchange& exchange) {
    if (auto refusal = refusal_of(exchange.request())) return exchange.respond(std::move(*refusal));
    const auto release = [](std::atomic<int>* count) { --*count; };
    const std::unique_ptr<std::atomic<int>, decltype(release)> slot(&scrapes_, release);
    if (++scrapes_ > scrapes_max) return exchange.respond(plain_line(429, "Too many scrapes are in progress."));
    send_metrics(exchange.request().query("dialect") == "confluent" ? Dialect::confluent : Dialect::strimzi, exchange);
    release_thread_memory();  // a scrape frees megabytes, which no other thread would reuse
  }

  void send_metrics(Dialect dialect, http::Exchange& exchange) {
    const auto taken = scrape(dialect);
    if (!taken) return exchange.respond(taken.error());
    exchange.begin({200, std::string(metrics::content_type), {}, {}});
    ResponseSink sink(exchange);
    if ((*taken)->report.send(sink)) exchange.finish();
  }

  std::expected<std::shared_ptr<const Scrape>, http::Response> scrape(Dialect dialect) {
    const std::lock_guard lock(scrape_mutex_);
    const NodeState state = state_;
    std::erase_if(unsent_, [](const auto& one) { return one.expired(); });
    if (state == NodeState::running && unsent_.size() > 1 && collector_->memory().has_reached(MemoryPressure::throttle))
      return std::unexpected(plain_line(429, "Memory is short, and two scrapes are in progress."));
    const auto taken =
        std::make_shared<Scrape>(std::nullopt, Report(dialect, baselines_, io::read_monotonic() - started_));
    auto& [snapshot, out] = *taken;
    write_allocations(out);  // before the snapshot adds to them
    if (state == NodeState::running) snapshot = collector_->collect();
    if (state == NodeState::running && !snapshot)
      return std::unexpected(plain_line(503, "The node is stopping, or an event loop does not respond."));
    unsent_.push_back(taken);
    if (snapshot) write_snapshot(*snapshot, out);
    write_process_metrics(out);
    write_disk_transfers(out);
    write_certificates(*security_, out);
    out.gauge("process_start_time_seconds", "When the process started.").add(started_wall_.ms / 1000);
    out.gauge("highwater_node_info", "The node's id and version.")
        .add({{"node", std::to_string(settings_.node_id)}, {"version", HIGHWATER_VERSION}}, 1);
    if (settings_.is_broker)
      out.gauge("kafka_server_kafkaserver_brokerstate", "The broker state. 1: starting, 3: running, 7: shutting down.")
          .add(static_cast<int>(state));
    return taken;
  }

  void write_snapshot(const Snapshot& snapshot, Report& out) {
    out.gauge("highwater_cluster_info", "The id of the cluster.").add({{"cluster_id", collector_->cluster_id()}}, 1);
    write_network_metrics(snapshot, out);
    write_memory_metrics(snapshot, collector_->memory(), out);
    write_raft_metrics(snapshot.quorum, out);
    if (settings_.is_controller) write_controller_metrics(snapshot, io::read_wall(), out);
    if (settings_.is_broker) {
      write_broker_metrics(snapshot, settings_.node_id, out);
      write_share_partition_metrics(snapshot, out);
      write_group_metrics(snapshot, histories_, io::read_monotonic(), out);
    }
    for (const std::string& directory : snapshot.online_directories)
      if (directory != settings_.metadata_log_dir) write_disk_space(directory, out);
    write_disk_space(settings_.metadata_log_dir, out);
    for (const ReserveSample& reserve : snapshot.reserves) write_reserve(reserve, out);
  }

  const EndpointSettings options_;
  const configs::BrokerSettings& settings_;
  const std::shared_ptr<const NodeSecurity> security_;
  const Instant started_ = io::read_monotonic();
  const WallTime started_wall_ = io::read_wall();
  std::vector<std::string> urls_;
  std::atomic<NodeState> state_ = NodeState::starting;
  std::atomic<const server::NodeStatus*> status_ = nullptr;  // set before the state becomes running
  std::unique_ptr<Collector> collector_;                     // likewise
  std::atomic<int> scrapes_ = 0;
  std::mutex scrape_mutex_;  // guards the next three
  Baselines baselines_;
  OffsetHistories histories_;
  std::vector<std::weak_ptr<const Scrape>> unsent_;
  std::unique_ptr<http::Server> server_;  // last: its handlers use all of the above
};

}  // namespace

std::unique_ptr<Endpoint> Endpoint::without_listeners(const configs::BrokerSettings& settings,
                                                      std::shared_ptr<const NodeSecurity> security) {
  return std::make_unique<HttpEndpoint>(EndpointSettings{}, settings, std::move(security), nullptr);
}

Result<std::unique_ptr<Endpoint>> Endpoint::start(EndpointSettings options, const configs::BrokerSettings& settings,
                                                  std::shared_ptr<const NodeSecurity> security, LogSink& log) {
  http::ServerOptions http_options;
  http_options.listeners = options.listeners;
  http_options.limits = endpoint_limits;
  http_options.origin_policy.hosts = options.allowed_hosts;
  http_options.error_format = plain_line;
  http_options.log = &log;
  try {
    auto listening = http::Server::listen(std::move(http_options));
    if (!listening) return failure("highwater.http.listeners: " + listening.error().text);
    return std::make_unique<HttpEndpoint>(std::move(options), settings, std::move(security), std::move(*listening));
  } catch (const std::system_error& error) {
    return failure(std::string("highwater.http.listeners: cannot start a thread: ") + error.what());
  }
}

}  // namespace highwater::node::monitoring
