#include "broker/node/certificate_reloader.h"

#include <algorithm>
#include <utility>

#include "broker/node/dynamic_references.h"
#include "broker/node/listener_tls.h"
#include "common/foundation/base/utf8.h"
#include "common/io/on_worker.h"
#include "common/io/tls/session.h"
#include "common/machines/configs/dynamic_broker.h"

namespace highwater::node {
namespace {

constexpr Duration store_poll_interval = Duration::from_ms(500);
constexpr Duration expiry_check_interval = Duration::from_seconds(3600);
constexpr Duration expiry_notice = expiry_check_interval * 24 * 14;

struct ReloadJob {
  std::shared_ptr<ListenerTls> listener;
  Properties file, all_brokers, this_broker;
  ListenerTls::Phase phase = ListenerTls::Phase::starting;
  WallTime now;
  Result<ListenerTls::Reload> result;

  void run() { result = reload(); }

  Result<ListenerTls::Reload> reload() const {
    const auto config = resolve_listener_config({file, all_brokers, this_broker}, listener->name());
    if (!config) return std::unexpected(config.error());
    auto reloaded = listener->reload(config->values, phase, now);
    if (!reloaded) return std::unexpected(config->without_secrets(reloaded.error()));
    return reloaded;
  }
};

std::shared_ptr<ReloadJob> reload_job(std::shared_ptr<ListenerTls> listener, const configs::BrokerSettings& settings,
                                      const metadata::MetadataImage& image, WallTime now) {
  constexpr auto broker = metadata::ResourceType::broker;
  return std::make_shared<ReloadJob>(ReloadJob{.listener = std::move(listener),
                                               .file = settings.text,
                                               .all_brokers = image.configs(broker, ""),
                                               .this_broker = image.configs(broker, std::to_string(settings.node_id)),
                                               .now = now});
}

// Only the node's own identity falls back. The file's trust settings might admit clients that were locked out since.
void remove_key_stores(Properties& dynamic) {
  std::erase_if(dynamic, [](const auto& entry) {
    return entry.first.contains("ssl.keystore.") || entry.first.ends_with("ssl.key.password");
  });
}

Result<void> validate_listener(const ListenerTls& listener, const configs::BrokerLayers& layers, WallTime now) {
  const auto config = resolve_listener_config(layers, listener.name());
  if (!config) return std::unexpected(config.error());
  const auto valid = listener.validate(config->values, now);
  if (!valid) return std::unexpected(config->without_secrets(valid.error()));
  return {};
}

}  // namespace

CertificateReloader::CertificateReloader(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                         const NodeSecurity& security, Logger log)
    : reactor_(reactor), settings_(settings), log_(std::move(log)) {
  for (const auto& listener : security.tls_listeners()) watched_.emplace_back().listener = listener;
}

io::Task<void> CertificateReloader::run(const metadata::ImageHandle& image) {
  while (!watched_.empty()) {
    // Made first, so that a change during this round starts another.
    auto [promise, next_round] = reactor_.make_future<io::Done>();
    next_round_.emplace(std::move(promise));
    for (Watched& watched : watched_) {
      const Result<void> reloaded = co_await reload(watched, image);
      watched.has_refused = !reloaded;
      const std::string error = reloaded ? "" : reloaded.error().text;
      if (std::exchange(watched.logged_error, error) != error && !reloaded)
        log_.error("Listener {} keeps its previous TLS configuration: {}", watched.listener->name(), error);
      warn_about_expiry(watched);
    }
    io::TaskGroup timer(reactor_.ready());
    timer.spawn(wake_for_poll());
    co_await std::move(next_round);
  }
}

void CertificateReloader::on_image(const metadata::ImageHandle&, const metadata::MetadataDelta& delta) {
  const auto is_broker = [](const auto& resource) { return resource.type == metadata::ResourceType::broker; };
  if (std::ranges::any_of(delta.configs(), is_broker)) wake();
}

io::Task<void> CertificateReloader::wake_for_poll() {
  co_await reactor_.sleep_until(reactor_.now() + store_poll_interval);
  wake();
}

void CertificateReloader::wake() {
  if (next_round_.has_value() && next_round_->pending()) next_round_->complete({});
}

io::Task<Result<void>> CertificateReloader::reload(Watched& watched, const metadata::ImageHandle& image) {
  const auto job = reload_job(watched.listener, settings_, *image, reactor_.wall_now());
  if (serving_) job->phase = ListenerTls::Phase::serving;
  co_await io::on_worker(reactor_, job, &ReloadJob::run);
  if (!job->result) co_return failure(printable(job->result.error().text));
  if (*job->result == ListenerTls::Reload::replaced) {
    const auto certificates = watched.listener->certificates();
    log_.info("Listener {} reloaded its TLS configuration{}", watched.listener->name(),
              certificates.empty() ? "" : "; the certificate is valid until " + certificates.front().expiry);
    watched.next_expiry_check = {};
  }
  co_return Result<void>();
}

io::Task<Result<void>> CertificateReloader::finish_start(const metadata::ImageHandle& image) {
  for (Watched& watched : watched_) {
    const ListenerTls& listener = *watched.listener;
    const Result<void> reloaded = co_await reload(watched, image);
    if (!reloaded) {
      // Correcting a dynamic setting needs a running controller, which may be this node.
      const auto job = reload_job(watched.listener, settings_, *image, reactor_.wall_now());
      remove_key_stores(job->this_broker);
      co_await io::on_worker(reactor_, job, &ReloadJob::run);
      if (!job->result)
        co_return failure(fmt::format("dynamic configuration of listener {}: {}", listener.name(),
                                      printable(job->result.error().text)));
      log_.error("Listener {} uses the key store of the configuration file instead of the dynamic one: {}",
                 listener.name(), reloaded.error().text);
    }
    const io::tls::ContextHandle client = listener.client()->current();
    const io::tls::ContextHandle server = listener.server()->current();
    if (listener.name() != settings_.inter_broker_listener_name || client == nullptr || server == nullptr) continue;
    if (const auto accepted = try_handshake(*client, *server); !accepted)
      co_return failure(
          fmt::format("listener {}: brokers with these key stores and trust stores cannot connect to each other: {}",
                      listener.name(), accepted.error().text));
  }
  serving_ = true;
  co_return Result<void>();
}

void CertificateReloader::warn_about_expiry(Watched& watched) {
  if (reactor_.now() < watched.next_expiry_check) return;
  watched.next_expiry_check = reactor_.now() + expiry_check_interval;
  for (const io::tls::CertificateInfo& certificate : watched.listener->certificates()) {
    const std::int64_t left = certificate.not_after.ms - reactor_.wall_now().ms;
    // Short-lived certificates are renewed late by design.
    if (left > std::min(expiry_notice.ms(), (certificate.not_after.ms - certificate.not_before.ms) / 5)) continue;
    log_.warn("The certificate of listener {} ({}) {} at {}; replace its key store", watched.listener->name(),
              printable(certificate.subject), left < 0 ? "expired" : "expires", certificate.expiry);
  }
}

Result<void> CertificateReloader::validate(const configs::BrokerLayers& current, const Properties& proposed,
                                           WallTime now) const {
  const Properties before = configs::effective_broker_configs(current);
  const Properties after = configs::effective_broker_configs({current.file, current.all_brokers, proposed});
  for (const Watched& watched : watched_) {
    const ListenerTls& listener = *watched.listener;
    // Setting the same path again is Kafka's way to ask for a reload, so equal values are validated too.
    const bool has_dynamic_keys = listener.settings_from(proposed) != listener.settings_from({});
    if (!has_dynamic_keys && listener.settings_from(before) == listener.settings_from(after)) continue;
    if (const auto valid = validate_listener(listener, {current.file, current.all_brokers, proposed}, now); !valid)
      return failure(fmt::format("Invalid TLS configuration for listener {}: {}", listener.name(), valid.error().text));
  }
  return {};
}

std::vector<std::string> CertificateReloader::listeners_with_refused_stores() const {
  std::vector<std::string> names;
  for (const Watched& watched : watched_)
    if (watched.has_refused) names.push_back(watched.listener->name());
  return names;
}

}  // namespace highwater::node
