#include "broker/auth/key_source.h"

#include <algorithm>

namespace highwater::auth {
namespace {

constexpr Duration fetch_interval_min = Duration::from_seconds(1);
// Logins wait for a fetch, and have a deadline of their own.
constexpr Duration fetch_timeout_max = Duration::from_seconds(5);

Retry::Delays fetch_delays(const SaslSettings& settings) {
  const Duration first =
      std::max(settings.milliseconds("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"), fetch_interval_min);
  return {first, std::max(settings.milliseconds("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"), first)};
}

}  // namespace

Result<std::unique_ptr<KeySource>> KeySource::create(const SaslSettings& settings, const Logger& log) {
  auto endpoint = ProviderEndpoint::read(settings, "sasl.oauthbearer.jwks.endpoint.url");
  if (!endpoint) return std::unexpected(endpoint.error());
  endpoint->request.timeout = fetch_timeout_max;
  auto source = std::make_unique<KeySource>(settings, std::move(*endpoint), log);
  auto first = source->fetch();
  if (!first) return std::unexpected(first.error());
  source->keys_ = std::move(*first);
  return source;
}

KeySource::KeySource(const SaslSettings& settings, ProviderEndpoint endpoint, Logger log)
    : endpoint_(std::move(endpoint)),
      log_(std::move(log)),
      refresh_interval_(settings.milliseconds("sasl.oauthbearer.jwks.endpoint.refresh.ms")),
      retry_(fetch_delays(settings)) {}

io::Task<sasl::Signature> KeySource::verify(io::Reactor& reactor, std::string token) {
  if (refresh_if_stale(reactor.now())) co_await fetcher_.flush(reactor);
  const auto job = [this, token] { return keys()->verify(token); };
  sasl::Signature signature = co_await verifier_.call<sasl::Signature>(reactor, job);
  if (signature == sasl::Signature::unknown_key) {
    refresh(reactor.now());
    co_await fetcher_.flush(reactor);
    signature = co_await verifier_.call<sasl::Signature>(reactor, job);
  }
  const std::lock_guard lock(mutex_);
  if (const auto error = std::exchange(unlogged_, std::nullopt))
    log_.warn("{}; the previous keys stay in use", error->text);
  co_return signature;
}

Result<std::shared_ptr<const sasl::KeySet>> KeySource::fetch() const {
  const auto response = endpoint_.fetch(fetcher_.stopping());
  if (!response) return std::unexpected(response.error());
  if (response->status != 200) return failure(endpoint_.key + ": HTTP status " + std::to_string(response->status));
  auto parsed = sasl::KeySet::parse(response->body);
  if (!parsed) return failure(endpoint_.key + ": " + parsed.error().text);
  return std::make_shared<const sasl::KeySet>(std::move(*parsed));
}

bool KeySource::refresh_if_stale(Instant now) {
  std::unique_lock lock(mutex_);
  if (now < stale_at_) return false;
  // An old failure says nothing about the provider, and keys may have been withdrawn since.
  if (now > next_fetch_ && now - next_fetch_ > std::max(refresh_interval_, fetch_timeout_max)) retry_.reset();
  const bool provider_works = retry_.failures() == 0;
  lock.unlock();
  refresh(now);
  return provider_works;
}

void KeySource::refresh(Instant now) {
  {
    const std::lock_guard lock(mutex_);
    if (now < next_fetch_) return;
    next_fetch_ = Instant::never();  // one at a time
  }
  fetcher_.submit([this, now] {
    auto fresh = fetch();
    const std::lock_guard lock(mutex_);
    if (fresh) {
      keys_ = std::move(*fresh);
      stale_at_ = now + refresh_interval_;
      retry_.reset();
    } else {
      unlogged_ = fresh.error();
    }
    next_fetch_ = now + (fresh ? fetch_interval_min : retry_.next_delay());
  });
}

std::shared_ptr<const sasl::KeySet> KeySource::keys() {
  const std::lock_guard lock(mutex_);
  return keys_;
}

}  // namespace highwater::auth
