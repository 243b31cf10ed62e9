#include "service/host/service_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>

#include "client/internal/runtime_body.h"
#include "common/auth/providers/config_providers.h"
#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/metrics/memory.h"
#include "common/foundation/metrics/piece_writer.h"
#include "common/foundation/metrics/process.h"
#include "common/http/server/usage.h"
#include "common/io/linux/clock.h"
#include "service/host/client_settings.h"
#include "service/host/listener_settings.h"
#include "service/host/login.h"
#include "service/host/request_metrics.h"

namespace highwater::services {
namespace {

constexpr std::size_t scrape_piece_bytes = 1 << 20;
constexpr int streamed_scrapes_max = 8;
// Until new state is refused. An evicted client that is needed again costs a login.
constexpr Duration eviction_interval = Duration::from_seconds(10);

// In parts, so that the exchange holds no copy of the whole text. Returns false if the reader has gone.
bool write_paced(http::Exchange& exchange, std::string_view text) {
  constexpr std::size_t part_bytes = 64 << 10;
  const http::WaitScope waiting;
  for (std::size_t at = 0; at < text.size(); at += part_bytes)
    if (!exchange.wait_writable() || !exchange.write(text.substr(at, part_bytes))) return false;
  return true;
}

// For `highwater status`. The service stays ready, because it serves the state that it has.
http::Response with_memory_use(http::Response response) {
  if (const MemoryGauge& gauge = service_gauge(); gauge.has_reached(MemoryPressure::throttle))
    response.headers.push_back({"Highwater-Memory-Percent", std::to_string(gauge.used() / (gauge.limit() / 100))});
  return response;
}

void write_runtime_metrics(const kafka::RuntimeCounters& counters, metrics::TextWriter& out) {
  out.gauge("highwater_runtime_clients", "Kafka clients of this process.").add(counters.clients);
  out.gauge("highwater_runtime_tasks", "Background tasks of this process.").add(counters.tasks);
  out.gauge("highwater_runtime_queued_tasks", "Tasks that wait for a thread.").add(counters.queued_tasks);
  out.gauge("highwater_runtime_threads", "Threads that run tasks.").add(counters.threads);
  out.gauge("highwater_runtime_blocked_threads", "Threads whose background task is in a blocking call.")
      .add(counters.blocked_threads);
}

class RunningService final : public ServiceHost, private Context {
 public:
  RunningService(ServiceSpec spec, Launch launch, kafka::Runtime runtime)
      : runtime_(std::move(runtime)),
        spec_(std::move(spec)),
        launch_(std::move(launch)),
        settings_(launch_.properties),
        log_(*launch_.log, fmt::format("highwater.{}", spec_.verb)),
        audit_(*launch_.log, spec_.verb) {}

  ~RunningService() override {
    if (!is_started_) return;
    server_->stop(grace_);
    service_->stop();
    server_->join();
    log_.info("{} stopped", spec_.title);
  }

  Result<void, StartError> run() {
    read_settings();
    if (settings_.has_bad_values()) return std::unexpected(StartError{true, settings_.errors()});
    if (const auto bound = listen(); !bound) return std::unexpected(StartError{false, {bound.error().text}});
    add_routes();
    auto service = spec_.create(*this);
    if (!service && !settings_.has_bad_values()) return std::unexpected(StartError{true, {service.error().text}});
    if (auto errors = settings_.errors(); !errors.empty()) return std::unexpected(StartError{true, std::move(errors)});
    service_ = std::move(*service);
    log_warnings();
    if (const auto started = service_->start(); !started)
      return std::unexpected(StartError{false, {started.error().text}});
    is_started_ = true;
    server_->start();
    log_.info("{} is listening on {}", spec_.title, fmt::format("{}", fmt::join(urls_, ", ")));
    return {};
  }

  bool is_ready() override { return readiness().status == 200; }

  std::vector<NeededCluster> clusters() const override {
    if (const auto* several = dynamic_cast<const SeveralClusters*>(service_.get())) return several->needed_clusters();
    return {NeededCluster{client_config_}};
  }

  void maintain() override {
    if (tls_) tls_->reload_if_changed(log_);
    login_->maintain();
    evict_if_needed();
  }

 private:
  void evict_if_needed() {
    const MemoryPressure pressure = service_gauge().pressure();
    const Instant now = io::read_monotonic();
    if (pressure < MemoryPressure::evict_idle || (pressure < MemoryPressure::refuse_new && now < next_eviction_))
      return;
    next_eviction_ = now + eviction_interval;
    service_->evict_idle();
    ++evictions_;
  }

  static bool is_https(const http::Url& url) { return url.scheme == "https"; }

  void read_settings() {
    listeners_ = read_listeners(settings_, spec_.port);
    if (std::ranges::any_of(listeners_, is_https)) tls_ = ListenerTls::read(settings_, log_);
    options_ = read_server_options(settings_, spec_);
    grace_ = Duration::from_ms(settings_.integer("shutdown.graceful.ms", 5000));
    // The declarations took effect when the file was loaded.
    if (const auto providers = auth::ConfigProviders::read(settings_.all(), auth::ReferenceSource::server_file))
      for (const auto& [key, value] : settings_.all())
        if (providers->uses(key)) settings_.find(key);
    client_config_ = read_kafka_config(settings_, {{"bootstrap.servers", "localhost:9092"}}, spec_.client_prefixes);
    peer_options_ = {tls_ ? tls_->as_client() : http::ClientTls{}, authorization_from_sasl(client_config_)};
    kafka::Config impatient = client_config_;
    impatient.emplace("request.timeout.ms", "5000");
    auto probe = ClusterProbe::open(impatient, runtime());
    if (!probe) return settings_.reject("Kafka client", probe.error().text);
    probe_ = std::move(*probe);
    LoginSettings login = LoginSettings::read(settings_, client_config_);
    if (spec_.has_own_login != nullptr && spec_.has_own_login(settings_.all())) login.is_required = true;
    login_.emplace(std::move(login), runtime(), audit_, spec_.error_format, log_);
    if (exposes_client_certificate())
      settings_.reject(
          "authentication.method",
          "every HTTP client would act with the service's Kafka certificate; set highwater.login.bootstrap.servers and "
          "highwater.login.security.protocol to a SASL listener, set highwater.login.password.file, require client "
          "certificates, or set authentication.method=NONE");
  }

  bool exposes_client_certificate() {
    if (requires_login() || http::to_lower(settings_.text("authentication.method")) == "none") return false;
    if (tls_ && tls_->requires_client_certificate() && std::ranges::all_of(listeners_, is_https)) return false;
    return std::ranges::any_of(client_config_, [](const auto& entry) {
      return (entry.first == "ssl.keystore.location" || entry.first == "ssl.keystore.key") && !entry.second.empty();
    });
  }

  Result<void> listen() {
    for (const http::Url& url : listeners_)
      options_.listeners.push_back({{url.host, url.port}, is_https(url) ? tls_->source() : nullptr});
    // A page that rebinds its own name has no credentials.
    if (requires_login() && options_.origin_policy.hosts.empty()) options_.origin_policy.hosts = {"*"};
    options_.authenticator = &*login_;
    options_.log = launch_.log;
    options_.on_response = std::bind_front(&RequestMetrics::record, &request_metrics_);
    options_.on_outcome = std::bind_front(&AuditLog::record_outcome, &audit_);
    auto listening = http::Server::listen(options_);
    if (!listening) return failure(listening.error().text + "; check the setting 'listeners'");
    server_ = std::move(*listening);
    login_->set_server(*server_);
    for (http::Url url : listeners_) {
      url.port = server_->addresses()[urls_.size()].port;
      if (url.host.empty() || url.host == "0.0.0.0" || url.host == "::") url.host = http::machine_name();
      urls_.push_back(url.origin());
    }
    return {};
  }

  void log_warnings() const {
    for (const std::string& warning : settings_.warnings()) log_.warn("{}", printable(warning));
    for (const http::Url& url : listeners_) {
      if (url.is_loopback() || (is_https(url) && (requires_login() || tls_->requires_client_certificate()))) continue;
      log_.warn("{} {}", url.origin(),
                requires_login() ? "receives passwords without TLS" : "is open to the network without a login");
    }
  }

  void add_routes() {
    using http::Access;
    const bool has_open_metrics = settings_.flag("highwater.metrics.allow.anonymous").value_or(false);
    router().add("GET", "/healthz", [](const http::Request&) { return http::Response::text(200, "ok\n"); },
                 {.run = http::Run::loop, .access = Access::open});
    router().add("GET", "/readyz", [this](const http::Request&) { return with_memory_use(readiness()); },
                 {.run = http::Run::thread, .access = Access::open});
    router().add_async("GET", "/metrics", [this](const http::ExchangePtr& exchange) { scrape(*exchange); },
                       {.access = has_open_metrics ? Access::open : Access::authenticated});
  }

  http::Response readiness() {
    auto reached = probe_->ping();
    // A broker that hangs says nothing about the others, and the next call goes to one of them.
    if (!reached && reached.error().kind == kafka::Error::Kind::timed_out) reached = probe_->ping();
    if (!reached) return http::Response::text(503, reached.error().text + "\n");
    if (const auto dialled = probe_->reach_a_broker(); !dialled)
      return http::Response::text(503, dialled.error().text + "\n");
    const auto ready = service_->ready();
    return ready ? http::Response::text(200, "ok\n") : http::Response::text(503, ready.error().text + "\n");
  }

  void scrape(http::Exchange& exchange) {
    if (exchange.request().identity)
      if (auto denied = deny(exchange.request(), {api::AclOperation::describe, api::AclResource::cluster}))
        return exchange.respond(std::move(*denied));
    metrics::PieceWriter pieces(scrape_piece_bytes);
    const auto next_piece = [&] { return pieces.next([this](metrics::TextWriter& out) { write_metrics(out); }); };
    std::string first = next_piece();
    if (pieces.is_done()) return exchange.respond({200, std::string(metrics::content_type), std::move(first)});
    const auto release = [](std::atomic<int>* count) { --*count; };
    const std::unique_ptr<std::atomic<int>, decltype(release)> slot(&streamed_scrapes_, release);
    if (++streamed_scrapes_ > streamed_scrapes_max)
      return exchange.respond(spec_.error_format(429, "Too many scrapes are in progress."));
    exchange.begin({200, std::string(metrics::content_type)});
    bool is_wanted = write_paced(exchange, std::exchange(first, {}));
    while (is_wanted && !pieces.is_done()) is_wanted = write_paced(exchange, next_piece());
    exchange.finish();
  }

  void write_metrics(metrics::TextWriter& out) {
    metrics::write_allocator_metrics(out);
    metrics::write_process_metrics(out);
    metrics::write_memory_gauge(service_gauge(), out);
    out.counter("highwater_memory_evictions_total",
                "Times that the service dropped its idle state because memory was short.")
        .add(evictions_.load());
    request_metrics_.write(out);
    out.gauge("highwater_http_connections", "Open HTTP connections.").add(server_->open_connections());
    out.gauge("highwater_http_buffered_bytes", "Memory used by HTTP requests, their results and unsent responses.")
        .add(server_->buffered_bytes());
    write_runtime_metrics(runtime().counters(), out);
    if (tls_) {
      const io::tls::ContextHandle context = tls_->source()->current();
      out.gauge("highwater_http_certificate_expiry_timestamp_seconds", "When the listener's certificate expires.")
          .add(std::ranges::min(context->certificates(), {}, &io::tls::CertificateInfo::not_after).not_after.ms / 1000);
    }
    service_->write_metrics(out);
  }

  Settings& settings() override { return settings_; }
  http::Router& router() override { return server_->router(); }
  kafka::Config read_client_config(std::initializer_list<std::string_view> prefixes) override {
    kafka::Config config = read_kafka_config(settings_, client_config_, prefixes);
    if (const auto probe = ClusterProbe::open(config, runtime_); !probe)
      settings_.reject("Kafka client", probe.error().text);
    return config;
  }
  http::ClientOptions read_http_client_options(std::string_view prefix) override {
    return read_http_client_settings(settings_, std::string(prefix), client_config_);
  }
  void set_session_lookup(Login::SessionLookup lookup) override { login_->set_session_lookup(std::move(lookup)); }
  const kafka::Config& client_config() const override { return client_config_; }
  const kafka::Runtime& runtime() const override { return runtime_; }
  const http::ClientOptions& peer_client_options() const override { return peer_options_; }
  const std::vector<std::string>& urls() const override { return urls_; }
  const std::string& invoked_as() const override { return launch_.invoked_as; }
  const std::vector<std::string>& extra_files() const override { return launch_.extra_files; }
  const Logger& log() const override { return log_; }
  LogSink& log_sink() override { return *launch_.log; }
  http::Server& server() override { return *server_; }
  bool requires_login() const override { return login_->is_required(); }
  LoginMethods login_methods() const override { return login_->methods(); }
  Duration login_cache_time() const override { return login_->cache_time(); }
  Result<UserPtr, http::Response> login(std::string_view authorization) override {
    return login_->check(authorization, nullptr);
  }
  Result<UserPtr, http::Response> login(const http::Request& request, std::string_view authorization) override {
    HW_ASSIGN(UserPtr user, login_->check(authorization, &request));
    return attach(request, std::move(user));
  }
  Result<UserPtr, http::Response> login_verified(const http::Request& request, std::string_view name) override {
    return attach(request, make_local_user(name, fmt::format("verified {}", name)));
  }
  Result<UserPtr, http::Response> attach(const http::Request& request, UserPtr user) const {
    if (user->is_anonymous() || request.usage->user() == user->principal()) return user;
    request.usage->set_user(user->principal());
    if (const auto fits = request.usage->check(); !fits)
      return std::unexpected(spec_.error_format(fits.error().status, fits.error().message));
    return user;
  }
  void audit(const http::Request& request, const AuditEvent& event) override { audit_.record(request, event); }
  std::optional<http::Response> deny(const http::Request& request, const Permission& permission) override {
    const UserPtr user = user_of(request);
    if (!user) return spec_.error_format(401, "Unauthorized");
    const auto allowed = user->may(permission);
    if (!allowed) return spec_.error_format(503, allowed.error().text);
    if (!*allowed) return spec_.error_format(403, denial_message(*user, permission));
    return std::nullopt;
  }
  void fail(std::string_view reason) override {
    log_.error("{} cannot continue: {}", spec_.title, reason);
    if (launch_.on_failure) launch_.on_failure();
  }

  kafka::Runtime runtime_;
  ServiceSpec spec_;
  Launch launch_;
  Settings settings_;
  Logger log_;
  AuditLog audit_;
  std::vector<http::Url> listeners_;
  std::optional<ListenerTls> tls_;
  http::ServerOptions options_;
  Duration grace_;
  kafka::Config client_config_;
  http::ClientOptions peer_options_;
  std::vector<std::string> urls_;
  std::unique_ptr<ClusterProbe> probe_;
  std::optional<Login> login_;
  RequestMetrics request_metrics_;
  std::atomic<int> streamed_scrapes_ = 0;
  Instant next_eviction_;
  std::atomic<std::uint64_t> evictions_ = 0;
  std::unique_ptr<http::Server> server_;
  std::unique_ptr<Service> service_;
  bool is_started_ = false;
};

}  // namespace

Result<std::unique_ptr<ServiceHost>, StartError> ServiceHost::start(const ServiceSpec& spec, Launch launch) {
  auto runtime = launch.runtime ? *launch.runtime : kafka::Runtime::open();
  if (!runtime) return std::unexpected(StartError{false, {runtime.error().text}});
  kafka::RuntimeBody::of(*runtime)->names_clients = true;
  auto host = std::make_unique<RunningService>(spec, std::move(launch), std::move(*runtime));
  if (const auto running = host->run(); !running) return std::unexpected(running.error());
  return host;
}

}  // namespace highwater::services
