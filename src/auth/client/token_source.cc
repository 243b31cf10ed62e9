#include "auth/client/token_source.h"

#include <fmt/core.h>

#include <algorithm>

#include "foundation/crypto/base64.h"
#include "foundation/crypto/secrets.h"
#include "machines/sasl/oauthbearer.h"
#include "machines/sasl/text.h"

namespace highwater::auth {
namespace {

std::string form_encoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const bool is_safe = sasl::is_letter(c) || sasl::is_digit(c) || std::string_view("-_.*").contains(c);
    encoded += is_safe ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return encoded;
}

Result<void> add_client_credentials(const SaslSettings& settings, io::HttpRequest& request) {
  for (const char* key : {"sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file"}) {
    if (!settings.text(key).empty())
      return failure(
          fmt::format("{}: assertions are not supported; use a client secret, or a file: URL of a token", key));
  }
  const sasl::LoginModule& entry = settings.login_module();
  std::string id = settings.text("sasl.oauthbearer.client.credentials.client.id", entry.option("clientId"));
  std::string secret = settings.text("sasl.oauthbearer.client.credentials.client.secret", entry.option("clientSecret"));
  if (id.empty() || secret.empty()) {
    return failure(
        "the token endpoint needs sasl.oauthbearer.client.credentials.client.id and .client.secret, or the "
        "JAAS options clientId and clientSecret");
  }
  if (sasl::lower_case(settings.text("sasl.oauthbearer.header.urlencode")) == "true") {
    id = form_encoded(id);
    secret = form_encoded(secret);
  }
  request.headers.push_back("Authorization: Basic " + crypto::encode_base64(id + ':' + secret));
  const std::string scope = settings.text("sasl.oauthbearer.scope", entry.option("scope"));
  request.form = "grant_type=client_credentials" + (scope.empty() ? "" : "&scope=" + form_encoded(scope));
  return {};
}

}  // namespace

Result<std::unique_ptr<TokenSource>> TokenSource::create(const SaslSettings& settings) {
  auto endpoint = ProviderEndpoint::read(settings, "sasl.oauthbearer.token.endpoint.url");
  if (!endpoint) return std::unexpected(endpoint.error());
  if (endpoint->file.empty()) {
    if (const auto added = add_client_credentials(settings, endpoint->request); !added)
      return std::unexpected(added.error());
  }
  return std::make_unique<TokenSource>(settings, std::move(*endpoint));
}

TokenSource::TokenSource(const SaslSettings& settings, ProviderEndpoint endpoint)
    : endpoint_(std::move(endpoint)),
      backoff_(std::max(settings.milliseconds("sasl.login.retry.backoff.ms"), Duration::from_ms(1))),
      backoff_max_(settings.milliseconds("sasl.login.retry.backoff.max.ms")),
      window_factor_(settings.number("sasl.login.refresh.window.factor")),
      window_jitter_(settings.number("sasl.login.refresh.window.jitter")),
      period_min_ms_(settings.number("sasl.login.refresh.min.period.seconds") * 1000),
      buffer_ms_(settings.number("sasl.login.refresh.buffer.seconds") * 1000) {}

io::Task<Result<std::string, TokenSource::Error>> TokenSource::token(io::Reactor& reactor) {
  const Instant deadline = reactor.now() + backoff_max_;
  for (Duration pause = backoff_;; pause = pause * 2) {
    const WallTime now = reactor.wall_now();
    if (auto value = cached(now)) co_return std::move(*value);
    const auto job = [this, now] { return refresh(now); };
    auto fresh = co_await worker_.call<Result<std::string, Error>>(reactor, job);
    if (fresh || !fresh.error().retriable || reactor.now() + pause > deadline) co_return fresh;
    co_await reactor.sleep_until(reactor.now() + pause);
  }
}

std::optional<std::string> TokenSource::cached(WallTime now) {
  const std::lock_guard lock(mutex_);
  return now < refresh_at_ ? std::optional(token_.value) : std::nullopt;
}

Result<std::string, TokenSource::Error> TokenSource::refresh(WallTime now) {
  if (auto value = cached(now)) return std::move(*value);  // an earlier job has fetched it
  auto fresh = request(now);
  const std::lock_guard lock(mutex_);
  if (fresh) token_ = *fresh;
  const std::int64_t left_ms = token_.expires.value_or(now).ms - now.ms;
  if (!fresh && left_ms <= 0) return std::unexpected(fresh.error());
  refresh_at_.ms = now.ms + (fresh ? refresh_after_ms(left_ms) : left_ms / 2);
  return token_.value;
}

Result<sasl::AccessToken, TokenSource::Error> TokenSource::request(WallTime now) const {
  const auto response = endpoint_.fetch(worker_.stopping());
  if (!response) return std::unexpected(Error{response.error().text, endpoint_.file.empty()});
  if (!endpoint_.file.empty()) {
    const std::string_view value = sasl::trimmed(response->body);
    if (sasl::is_bearer_token(value)) return sasl::AccessToken{std::string(value)};
    return std::unexpected(Error{endpoint_.key + ": " + endpoint_.file + " does not hold a token"});
  }
  if (response->status / 100 != 2) {
    const std::string code = sasl::parse_token_error(response->body);
    return std::unexpected(Error{fmt::format("{}: HTTP status {}{}", endpoint_.key, response->status,
                                             code.empty() ? "" : ", " + sasl::excerpt(code)),
                                 response->status >= 500 || response->status == 429});
  }
  auto parsed = sasl::parse_token_response(response->body, now);
  if (!parsed) return std::unexpected(Error{endpoint_.key + ": " + parsed.error().text});
  return std::move(*parsed);
}

// The minimum period and the buffer apply only if the lifetime has room for both (KIP-255).
std::int64_t TokenSource::refresh_after_ms(std::int64_t lifetime_ms) const {
  const auto lifetime = static_cast<double>(lifetime_ms);
  const double chance = static_cast<unsigned char>(crypto::secure_random(1)[0]) / 256.0;
  double after = lifetime * std::min(1.0, window_factor_ + window_jitter_ * chance);
  if (period_min_ms_ <= lifetime - buffer_ms_) after = std::clamp(after, period_min_ms_, lifetime - buffer_ms_);
  return static_cast<std::int64_t>(after);
}

}  // namespace highwater::auth
