#include "common/auth/client/token_source.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/retry.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/machines/sasl/oauthbearer.h"
#include "common/machines/sasl/text.h"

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

std::string optional_field(std::string_view name, const std::string& value) {
  return value.empty() ? "" : fmt::format("&{}={}", name, form_encoded(value));
}

std::string client_id_of(const SaslSettings& settings) {
  return settings.text("sasl.oauthbearer.client.credentials.client.id", settings.login_module().option("clientId"));
}

std::string scope_field(const SaslSettings& settings) {
  return optional_field("scope", settings.text("sasl.oauthbearer.scope", settings.login_module().option("scope")));
}

bool uses_bearer_grant(const SaslSettings& settings) {
  return settings.simple_class_name("sasl.oauthbearer.jwt.retriever.class") == "JwtBearerJwtRetriever";
}

// RFC 7523, 2.1 and 2.2. The assertion is appended for each request.
std::string assertion_form(const SaslSettings& settings) {
  if (uses_bearer_grant(settings))
    return fmt::format("grant_type={}{}&assertion=", form_encoded("urn:ietf:params:oauth:grant-type:jwt-bearer"),
                       scope_field(settings));
  return fmt::format("grant_type=client_credentials{}{}&client_assertion_type={}&client_assertion=",
                     optional_field("client_id", client_id_of(settings)), scope_field(settings),
                     form_encoded("urn:ietf:params:oauth:client-assertion-type:jwt-bearer"));
}

Result<void> add_client_secret(const SaslSettings& settings, io::HttpRequest& request) {
  std::string id = client_id_of(settings);
  std::string secret = settings.text("sasl.oauthbearer.client.credentials.client.secret",
                                     settings.login_module().option("clientSecret"));
  if (id.empty() || secret.empty()) {
    return failure(
        "the token endpoint needs sasl.oauthbearer.client.credentials.client.id and .client.secret, the JAAS options "
        "clientId and clientSecret, or an assertion (sasl.oauthbearer.assertion.file or .claim.iss)");
  }
  if (lower_case(settings.text("sasl.oauthbearer.header.urlencode")) == "true") {
    id = form_encoded(id);
    secret = form_encoded(secret);
  }
  request.headers.push_back("Authorization: Basic " + crypto::encode_base64(id + ':' + secret));
  request.form = "grant_type=client_credentials" + scope_field(settings);
  return {};
}

}  // namespace

Result<std::unique_ptr<TokenSource>> TokenSource::create(const SaslSettings& settings) {
  auto endpoint = ProviderEndpoint::read(settings, "sasl.oauthbearer.token.endpoint.url");
  if (!endpoint) return std::unexpected(endpoint.error());
  return create(settings, std::move(*endpoint));
}

Result<std::unique_ptr<TokenSource>> TokenSource::create(const SaslSettings& settings, ProviderEndpoint endpoint) {
  if (!endpoint.file.empty()) return std::make_unique<TokenSource>(settings, std::move(endpoint), std::nullopt);
  if (uses_bearer_grant(settings) || AssertionSource::is_configured(settings)) {
    auto assertions = AssertionSource::read(settings);
    if (!assertions) return std::unexpected(assertions.error());
    endpoint.request.form = assertion_form(settings);
    return std::make_unique<TokenSource>(settings, std::move(endpoint), std::move(*assertions));
  }
  if (const auto added = add_client_secret(settings, endpoint.request); !added) return std::unexpected(added.error());
  return std::make_unique<TokenSource>(settings, std::move(endpoint), std::nullopt);
}

TokenSource::TokenSource(const SaslSettings& settings, ProviderEndpoint endpoint,
                         std::optional<AssertionSource> assertions)
    : endpoint_(std::move(endpoint)),
      assertions_(std::move(assertions)),
      backoff_(std::max(settings.milliseconds("sasl.login.retry.backoff.ms"), Duration::from_ms(1))),
      backoff_max_(settings.milliseconds("sasl.login.retry.backoff.max.ms")),
      window_factor_(settings.number("sasl.login.refresh.window.factor")),
      window_jitter_(settings.number("sasl.login.refresh.window.jitter")),
      period_min_ms_(settings.number("sasl.login.refresh.min.period.seconds") * 1000),
      buffer_ms_(settings.number("sasl.login.refresh.buffer.seconds") * 1000) {}

io::Task<Result<std::string, TokenSource::Error>> TokenSource::token(io::Reactor& reactor) {
  for (Retry retry({backoff_, backoff_max_}, reactor.now() + backoff_max_);;) {
    const WallTime now = reactor.wall_now();
    if (auto value = cached(now)) co_return std::move(*value);
    const auto job = [this, now] { return refresh(now); };
    auto fresh = co_await worker_.call<Result<std::string, Error>>(reactor, job);
    const auto next = !fresh && fresh.error().retriable ? retry.next_attempt(reactor.now()) : std::nullopt;
    if (!next) co_return fresh;
    co_await reactor.sleep_until(*next);
  }
}

std::optional<std::string> TokenSource::cached(WallTime now) {
  const std::lock_guard lock(mutex_);
  return now < refresh_at_ ? std::optional(token_.value) : std::nullopt;
}

Result<std::string, TokenSource::Error> TokenSource::refresh(WallTime now) {
  if (auto value = cached(now)) return std::move(*value);  // an earlier job has fetched it
  auto fresh = request(now, worker_.stopping());
  const std::lock_guard lock(mutex_);
  if (fresh) token_ = *fresh;
  const std::int64_t left_ms = token_.expires.value_or(now).ms - now.ms;
  if (!fresh && left_ms <= 0) return std::unexpected(fresh.error());
  refresh_at_.ms = now.ms + (fresh ? refresh_after_ms(left_ms) : left_ms / 2);
  return token_.value;
}

Result<io::HttpResponse, TokenSource::Error> TokenSource::fetch(WallTime now,
                                                                const std::atomic<bool>& cancelled) const {
  ProviderEndpoint endpoint = endpoint_;
  if (assertions_) {
    const auto assertion = assertions_->create(now);
    if (!assertion) return std::unexpected(Error{assertion.error().text});
    endpoint.request.form = endpoint.request.form.value_or("") + form_encoded(*assertion);
  }
  auto response = endpoint.fetch(cancelled);
  if (!response) return std::unexpected(Error{response.error().text, endpoint.file.empty()});
  return std::move(*response);
}

Result<sasl::AccessToken, TokenSource::Error> TokenSource::request(WallTime now,
                                                                   const std::atomic<bool>& cancelled) const {
  const auto response = fetch(now, cancelled);
  if (!response) return std::unexpected(response.error());
  if (!endpoint_.file.empty()) {
    const std::string_view value = trimmed(response->body);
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
