#include "common/auth/bearer/bearer_login.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <utility>

#include "common/auth/bearer/token_cache.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

using KeyPair = std::pair<const char*, const char*>;

constexpr char client_id_key[] = "bearer.auth.client.id";
constexpr char client_secret_key[] = "bearer.auth.client.secret";
constexpr char expiry_buffer_key[] = "bearer.auth.cache.expiry.buffer.seconds";
constexpr char sasl_endpoint_key[] = "sasl.oauthbearer.token.endpoint.url";

// Each with the key of Kafka's clients that it overrides.
constexpr KeyPair provider_keys[] = {{bearer_issuer_key, bearer_issuer_key},
                                     {client_id_key, "sasl.oauthbearer.client.credentials.client.id"},
                                     {client_secret_key, "sasl.oauthbearer.client.credentials.client.secret"},
                                     {"bearer.auth.scope", "sasl.oauthbearer.scope"},
                                     {expiry_buffer_key, "sasl.login.refresh.buffer.seconds"}};
// Confluent Cloud chooses the registry and the identity by these headers.
constexpr KeyPair header_keys[] = {{"bearer.auth.logical.cluster", "target-sr-cluster"},
                                   {"bearer.auth.identity.pool.id", "Confluent-Identity-Pool-Id"}};
// Java needs the two claim names to parse a token. Here only the server reads these claims.
constexpr std::string_view other_bearer_keys[] = {bearer_source_key, bearer_token_key, "bearer.auth.scope.claim.name",
                                                  "bearer.auth.sub.claim.name"};

Result<void> check_provider_keys(const Properties& bearer, bool inherits) {
  for (const char* key : {bearer_issuer_key, client_id_key, client_secret_key})
    if (!inherits && !bearer.contains(key))
      return failure(fmt::format("{}=OAUTHBEARER needs {}", bearer_source_key, key));
  // A connector's settings must not make the worker send one of its files as a token.
  if (const auto url = bearer.find(bearer_issuer_key);
      url != bearer.end() && !url->second.starts_with("https://") && !url->second.starts_with("http://"))
    return failure(fmt::format("{} must be a URL that starts with https:// or http://", bearer_issuer_key));
  if (const auto buffer = bearer.find(expiry_buffer_key);
      buffer != bearer.end() && whole_number<std::int16_t>(buffer->second).value_or(-1) < 0)
    return failure(fmt::format("{} must be a number from 0 to {}", expiry_buffer_key, INT16_MAX));
  return {};
}

Properties as_sasl_keys(const Properties& bearer, Properties values, std::string_view listener) {
  const std::string prefix = listener.empty() ? "" : "listener.name." + lower_case(listener) + ".oauthbearer.";
  for (const auto& [key, sasl_key] : provider_keys)
    if (const auto found = bearer.find(key); found != bearer.end()) values[prefix + sasl_key] = found->second;
  return values;
}

Result<std::unique_ptr<TokenSource>> own_token_source(const Properties& bearer, const http::ClientTls& tls) {
  const Properties values = as_sasl_keys(
      bearer, {{"sasl.jaas.config", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"}},
      "");
  HW_ASSIGN(const SaslSettings settings, SaslSettings::read(values, "", sasl::Mechanism::oauthbearer));
  HW_ASSIGN(ProviderEndpoint endpoint, ProviderEndpoint::read(settings, bearer_issuer_key));
  endpoint.request.trusted_pem = tls.trusted_pem;
  endpoint.request.certificate_pem = tls.certificate_pem;
  endpoint.request.key_pem = tls.key_pem;
  endpoint.request.checks_host_name = tls.checks_host_name;
  return TokenSource::create(settings, std::move(endpoint));
}

// Takes the identity pool from the JAAS entry, unless `bearer` has one.
Result<std::unique_ptr<TokenSource>> inherited_token_source(Properties& bearer, const Properties& kafka,
                                                            std::string_view listener) {
  const Properties values = as_sasl_keys(bearer, kafka, listener);
  HW_ASSIGN(const SaslSettings settings, SaslSettings::read(values, listener, sasl::Mechanism::oauthbearer));
  const char* url_key = bearer.contains(bearer_issuer_key) ? bearer_issuer_key : sasl_endpoint_key;
  if (settings.text(url_key).empty()) return failure(fmt::format("set {} or {}", sasl_endpoint_key, bearer_issuer_key));
  if (std::string pool = settings.login_module().option("extension_identityPoolId"); !pool.empty())
    bearer.emplace("bearer.auth.identity.pool.id", std::move(pool));
  HW_ASSIGN(ProviderEndpoint endpoint, ProviderEndpoint::read(settings, url_key));
  return TokenSource::create(settings, std::move(endpoint));
}

Result<void> add_renewed_tokens(Properties& bearer, const Properties& kafka, http::ClientOptions& options,
                                std::string_view listener) {
  const std::string name = bearer_source(bearer);
  if (!options.authorization.empty() || bearer.contains(bearer_token_key))
    return failure(fmt::format("{}={} cannot be combined with a password or a fixed token", bearer_source_key, name));
  const bool inherits = name == inherited_bearer_source;
  HW_TRY(check_provider_keys(bearer, inherits));
  auto source = inherits ? inherited_token_source(bearer, kafka, listener) : own_token_source(bearer, options.tls);
  if (!source) return failure(fmt::format("{}={}: {}", bearer_source_key, name, source.error().text));
  options.authorize = [cache = std::make_shared<TokenCache>(std::move(*source))](
                          const std::atomic<bool>& cancelled) -> Result<std::string, http::ClientError> {
    using Kind = http::ClientError::Kind;
    const auto token = cache->token(cancelled);
    if (token) return "Bearer " + *token;
    return std::unexpected(http::ClientError{token.error().retriable ? Kind::unreachable : Kind::no_credentials,
                                             "the OAuth provider returned no token: " + token.error().text,
                                             http::ClientError::Cause::token_provider});
  };
  return {};
}

Result<void> add_fixed_token(const Properties& bearer, http::ClientOptions& options) {
  const std::string source = bearer_source(bearer);
  if (!source.empty() && source != "STATIC_TOKEN")
    return failure(
        fmt::format("{} must be STATIC_TOKEN, OAUTHBEARER or {}", bearer_source_key, inherited_bearer_source));
  for (const auto& [key, sasl_key] : provider_keys)
    if (bearer.contains(key))
      return failure(fmt::format("{} needs {}=OAUTHBEARER or {}", key, bearer_source_key, inherited_bearer_source));
  if (!options.authorization.empty()) return {};
  if (const auto token = bearer.find(bearer_token_key); token != bearer.end()) {
    options.authorization = "Bearer " + token->second;
  } else if (!source.empty()) {
    return failure(fmt::format("{} is not set", bearer_token_key));
  }
  return {};
}

}  // namespace

bool is_bearer_setting(std::string_view key) {
  const auto is_key = [&](const KeyPair& pair) { return key == pair.first; };
  return std::ranges::any_of(provider_keys, is_key) || std::ranges::any_of(header_keys, is_key) ||
         std::ranges::count(other_bearer_keys, key) > 0;
}

Properties bearer_settings(const Properties& values, std::string_view prefix) {
  Properties bearer;
  for (const auto& [name, value] : values)
    if (std::string_view key = name; sasl::consume(key, prefix) && is_bearer_setting(key))
      if (const std::string_view text = trimmed(value); !text.empty()) bearer.emplace(key, text);
  return bearer;
}

Properties registry_bearer_settings(const Properties& values) {
  Properties bearer = bearer_settings(values, "schema.registry.");
  bearer.merge(bearer_settings(values, ""));
  return bearer;
}

std::string bearer_source(const Properties& bearer) {
  const auto found = bearer.find(bearer_source_key);
  std::string source = found == bearer.end() ? "" : found->second;
  for (char& c : source) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return source;
}

bool renews_tokens(const Properties& bearer) {
  const std::string source = bearer_source(bearer);
  return source == "OAUTHBEARER" || source == inherited_bearer_source;
}

Result<void> add_bearer_login(const Properties& bearer, const Properties& kafka, http::ClientOptions& options,
                              std::string_view listener) {
  Properties keys = bearer;
  HW_TRY(renews_tokens(keys) ? add_renewed_tokens(keys, kafka, options, listener) : add_fixed_token(keys, options));
  for (const auto& [key, header] : header_keys) {
    const auto value = keys.find(key);
    if (value == keys.end()) continue;
    if (!http::is_valid_header_value(value->second)) return failure(fmt::format("{} has a control character", key));
    options.headers.push_back({header, value->second});
  }
  return {};
}

}  // namespace highwater::auth
