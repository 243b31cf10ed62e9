#include "service/host/client_settings.h"

#include <algorithm>

#include "client/internal/librdkafka_keys.h"
#include "client/internal/settings.h"
#include "common/auth/bearer/bearer_login.h"
#include "common/auth/providers/config_providers.h"
#include "common/foundation/crypto/base64.h"
#include "common/machines/sasl/jaas.h"

namespace highwater::services {
namespace {

// These belong to the service or its listeners, and must not reach all of its clients. A client with config providers
// would resolve references in the passwords of the service's users.
bool is_service_key(std::string_view key) {
  return auth::is_provider_key(key) || key == "group.id" || key == "group.instance.id" || key == "transactional.id" ||
         key.starts_with("ssl.client.auth") || key == "ssl.keystore.reload" || key == "ssl.principal.mapping.rules";
}

bool has_effect(const std::string& key, const std::string& value, const std::string& protocol) {
  return !client::unknown_setting(key) &&
         client::why_no_effect({{key, value}, {"security.protocol", protocol}}, key).empty();
}

}  // namespace

std::string security_protocol(const kafka::Config& config) {
  return config.contains("security.protocol") ? http::to_lower(config.at("security.protocol")) : "plaintext";
}

kafka::Config read_kafka_config(Settings& settings, kafka::Config base, std::span<const std::string_view> prefixes) {
  for (const std::string_view prefix : prefixes)
    for (const char* key : {"bootstrap.servers", "security.protocol"})
      if (const auto value = settings.find(std::string(prefix) + key)) base[key] = *value;
  const std::string protocol = security_protocol(base);
  for (const std::string_view prefix : prefixes) {
    Properties given;
    for (const auto& [full_key, value] : settings.all()) {
      if (!full_key.starts_with(prefix)) continue;
      const std::string key = full_key.substr(prefix.size());
      const bool is_login = key == "sasl.username" || key == "sasl.password" || key == "sasl.mechanisms";
      if (is_login ? protocol.contains("sasl") : !is_service_key(key) && has_effect(key, value, protocol))
        given[key] = settings.text(full_key);
    }
    // Here, so that the service sees a password or a certificate under one name.
    if (base.contains("security.protocol")) given["security.protocol"] = base.at("security.protocol");
    if (base.contains("sasl.mechanism") && !given.contains("sasl.mechanisms"))
      given.emplace("sasl.mechanism", base.at("sasl.mechanism"));
    const auto translated = client::with_java_keys(std::move(given));
    if (!translated) settings.reject("Kafka client", translated.error().text);
    for (const auto& [key, value] : translated.value_or(Properties())) base[key] = value;
  }
  std::erase_if(base, [&](const auto& entry) { return !has_effect(entry.first, entry.second, protocol); });
  return base;
}

std::string user_info_from_sasl(const kafka::Config& config) {
  if (!config.contains("sasl.jaas.config")) return {};
  const auto login = sasl::parse_jaas_config(config.at("sasl.jaas.config"));
  if (!login || login->option("password").empty()) return {};
  return std::string(login->option("username")).append(":").append(login->option("password"));
}

std::string authorization_from_sasl(const kafka::Config& config) {
  const std::string user_info = user_info_from_sasl(config);
  return user_info.empty() ? "" : "Basic " + crypto::encode_base64(user_info);
}

Properties read_store_settings(Settings& settings, const std::string& prefix) {
  Properties values;
  for (const char* key :
       {"ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.password", "ssl.keystore.key",
        "ssl.keystore.certificate.chain", "ssl.key.password", "ssl.truststore.location", "ssl.truststore.type",
        "ssl.truststore.password", "ssl.truststore.certificates", "ssl.endpoint.identification.algorithm"})
    if (const auto value = settings.find(prefix + key)) values[prefix + key] = *value;
  return values;
}

http::ClientOptions read_http_client_settings(Settings& settings, const std::string& prefix,
                                              const kafka::Config& kafka) {
  http::ClientOptions options;
  if (auto tls = http::load_client_tls(read_store_settings(settings, prefix), prefix)) {
    options.tls = std::move(*tls);
  } else {
    settings.reject(prefix + "ssl", tls.error().text);
  }
  const std::string source_key = prefix + "basic.auth.credentials.source";
  if (settings.choice(source_key, {"URL", "USER_INFO", "SASL_INHERIT"}) == "SASL_INHERIT") {
    options.authorization = authorization_from_sasl(kafka);
    if (options.authorization.empty()) settings.reject(source_key, "SASL_INHERIT needs a password in sasl.jaas.config");
  } else if (const std::string user_info = settings.text(prefix + "basic.auth.user.info"); !user_info.empty()) {
    if (!user_info.contains(':')) settings.reject(prefix + "basic.auth.user.info", "expected USER:PASSWORD");
    options.authorization = "Basic " + crypto::encode_base64(user_info);
  }
  const Properties bearer = auth::bearer_settings(settings.all(), prefix);
  for (const auto& [key, value] : bearer) settings.find(prefix + key);
  if (options.has_credentials() && !bearer.empty()) {
    settings.reject(prefix + bearer.begin()->first, "it cannot be combined with a password");
  } else if (const auto added = auth::add_bearer_login(bearer, {kafka.begin(), kafka.end()}, options); !added) {
    settings.reject(prefix + "bearer.auth.*", added.error().text);
  }
  return options;
}

}  // namespace highwater::services
