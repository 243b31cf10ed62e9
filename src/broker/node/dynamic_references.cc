#include "broker/node/dynamic_references.h"

#include <fmt/core.h>

#include <utility>

#include "broker/node/listener_tls.h"
#include "common/auth/providers/config_providers.h"

namespace highwater::node {
namespace {

// A handshake sends certificates to the peer, and with them any text that was inserted into one.
bool is_spliced_into_pem(std::string_view key, const auth::ResolvedValue& value) {
  const bool is_pem = key.ends_with(".certificate.chain") || key.ends_with(".certificates") || key.ends_with(".key");
  return is_pem && value.substitutions.front().size != value.text.size();
}

}  // namespace

Failure ListenerConfig::without_secrets(Failure cause) const {
  if (resolved_key.empty()) return cause;
  return {
      fmt::format("the key store or trust store is invalid; set {} to a literal value to see the cause, which is "
                  "hidden because it may contain the config provider's value",
                  resolved_key)};
}

Result<ListenerConfig> resolve_listener_config(const configs::BrokerLayers& layers, const std::string& listener) {
  auto providers = auth::ConfigProviders::read(layers.file, auth::ReferenceSource::broker_request);
  if (!providers) return std::unexpected(providers.error());
  providers->refuse_names_of(layers.all_brokers);
  providers->refuse_names_of(layers.this_broker);
  const std::string prefix = listener_prefix(listener) + "ssl.";
  ListenerConfig config;
  Properties own = layers.this_broker;  // ssl.* keys act at no other level
  for (auto& [name, value] : own) {
    if (!name.starts_with(prefix) && !name.starts_with("ssl.")) continue;
    const configs::ConfigKey* key = configs::find_config(configs::Scope::broker, name);
    if (key == nullptr) continue;
    auto resolved = providers->resolve(name, value);
    if (!resolved) return std::unexpected(resolved.error());
    if (resolved->substitutions.empty()) continue;
    if (is_spliced_into_pem(name, *resolved))
      return failure(fmt::format("a config provider reference in {} must be the whole value", name));
    if (!key->sensitive()) config.resolved_key = name;
    value = std::move(resolved->text);
  }
  config.values = configs::effective_broker_configs({layers.file, layers.all_brokers, own});
  return config;
}

}  // namespace highwater::node
