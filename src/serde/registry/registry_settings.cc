// Opens a registry client from the keys of Confluent's clients.
#include <algorithm>
#include <array>

#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "serde/registry/errors.h"
#include "serde/registry/http_registry.h"

namespace highwater::serde {
namespace {

constexpr std::string_view key_prefix = "schema.registry.";
constexpr std::array<std::string_view, 5> plain_keys{"basic.auth.credentials.source", "basic.auth.user.info",
                                                     "http.connect.timeout.ms", "http.read.timeout.ms",
                                                     "max.schemas.per.subject"};

// Confluent's clients accept each key with and without the prefix.
std::string text_in(const Config& config, const std::string& key) {
  auto found = config.find(std::string(key_prefix) + key);
  if (found == config.end()) found = config.find(key);
  return found == config.end() ? std::string() : found->second;
}

Result<int> number_in(const Config& config, const std::string& key, int fallback) {
  const std::string text = text_in(config, key);
  const std::optional<int> number = text.empty() ? fallback : whole_number<int>(text);
  if (!number || *number < 1) return error_of(Error::Kind::config, key + " must be a positive number");
  return *number;
}

Result<std::string> basic_authorization_in(const Config& config) {
  const std::string source = text_in(config, "basic.auth.credentials.source");
  if (!source.empty() && source != "URL" && source != "USER_INFO")
    return error_of(Error::Kind::config, "basic.auth.credentials.source must be URL or USER_INFO");
  const std::string user_info = text_in(config, "basic.auth.user.info");
  if (user_info.empty() && source != "USER_INFO") return "";
  if (!user_info.contains(':')) return error_of(Error::Kind::config, "basic.auth.user.info must be USER:PASSWORD");
  return "Basic " + crypto::encode_base64(user_info);
}

}  // namespace

bool Registry::is_setting(std::string_view key) {
  if (key.starts_with("sasl.")) return true;
  if (key.starts_with(key_prefix)) {
    key.remove_prefix(key_prefix.size());
    if (key == "url" || key.starts_with("ssl.")) return true;
  }
  return auth::is_bearer_setting(key) || std::ranges::find(plain_keys, key) != plain_keys.end();
}

Result<std::shared_ptr<Registry>> Registry::open(const Config& config) {
  const auto authorization = basic_authorization_in(config);
  if (!authorization) return std::unexpected(authorization.error());
  const auto connect_ms = number_in(config, "http.connect.timeout.ms", 10'000);
  const auto read_ms = number_in(config, "http.read.timeout.ms", 30'000);
  const auto cached = number_in(config, "max.schemas.per.subject", default_cached_schemas);
  for (const Result<int>* number : {&connect_ms, &read_ms, &cached})
    if (!*number) return std::unexpected(number->error());
  const Properties values(config.begin(), config.end());
  auto tls = http::load_client_tls(values, key_prefix);
  if (!tls) return error_of(Error::Kind::config, tls.error().text);
  http::ClientOptions options{.tls = std::move(*tls),
                              .authorization = *authorization,
                              .connect_timeout = Duration::from_ms(*connect_ms),
                              .timeout = Duration::from_ms(*read_ms)};
  if (const auto added = auth::add_bearer_login(auth::registry_bearer_settings(values), values, options); !added)
    return error_of(Error::Kind::config, added.error().text);
  const auto urls = config.find("schema.registry.url");
  return open_http_registry(urls == config.end() ? std::string_view() : urls->second, std::move(options),
                            static_cast<std::size_t>(*cached));
}

}  // namespace highwater::serde
