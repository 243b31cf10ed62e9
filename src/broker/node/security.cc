#include "broker/node/security.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>

#include "broker/auth/group_sources.h"
#include "broker/auth/sasl_listener.h"
#include "broker/node/listener_tls.h"
#include "broker/node/registry_client.h"
#include "broker/server/network/server.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/link/authentication_log.h"
#include "common/machines/configs/authorizer_settings.h"
#include "common/machines/configs/endpoints.h"
#include "common/machines/configs/waiting.h"

namespace highwater::node {
namespace {

using configs::SecurityProtocol;

bool is_loopback(std::string_view host) { return host == "localhost" || host == "::1" || host.starts_with("127."); }

std::optional<std::string> cleartext_warning(const configs::ConfigMap& config, const configs::Endpoint& listener) {
  if (listener.protocol == SecurityProtocol::plaintext && !is_loopback(listener.host))
    return fmt::format(
        "Listener {} accepts connections from other machines without encryption or authentication; use SSL or SASL_SSL "
        "unless the network is trusted.",
        listener.name);
  if (listener.protocol != SecurityProtocol::sasl_plaintext) return std::nullopt;
  auto mechanisms = config.find(listener_prefix(listener.name) + "sasl.enabled.mechanisms");
  if (mechanisms == config.end()) mechanisms = config.find("sasl.enabled.mechanisms");
  if (mechanisms == config.end()) return std::nullopt;
  for (const std::string& mechanism : configs::parse_list(mechanisms->second))
    if (mechanism == "PLAIN" || mechanism == "OAUTHBEARER")
      return fmt::format(
          "Listener {} offers {} without TLS, so credentials cross the network in clear text; use SASL_SSL.",
          listener.name, mechanism);
  return std::nullopt;
}

// The rules of the configuration refuse the key without a prefix.
Result<void> check_principal_builder(const configs::ConfigMap& config, const std::string& listener) {
  const std::string key = "principal.builder.class";
  const auto found = config.find(listener_prefix(listener) + key);
  if (found == config.end() || configs::is_default(*configs::find_config(configs::Scope::broker, key), found->second))
    return {};
  return failure(fmt::format("{}={}: Java classes cannot be loaded; use principal mapping rules instead", found->first,
                             found->second));
}

}  // namespace

Result<std::shared_ptr<const NodeSecurity>> NodeSecurity::load(const configs::BrokerSettings& settings,
                                                               const Logger& log) {
  const auto protocols = configs::security_protocols({configs::Scope::broker, settings.text});
  if (!protocols) return std::unexpected(protocols.error());
  auto security = std::make_shared<NodeSecurity>();
  security->inter_broker_.log = security->controller_.log =
      std::make_shared<link::AuthenticationLog>(log.named("org.apache.kafka.clients.NetworkClient"));
  HW_ASSIGN(const configs::AuthorizerSettings authorizer, configs::authorizer_settings(settings.text));
  security->group_sources_ = std::make_shared<auth::GroupSources>(
      auth::GroupSources::Options{authorizer.enabled, authorizer.super_users}, log.named("highwater.Groups"));
  for (const auto& [name, protocol] : *protocols)
    if (auto loaded = security->load_listener(settings, name, protocol, log); !loaded)
      return failure(printable(fmt::format("listener {}: {}", name, loaded.error().text)));
  for (const std::string& name : settings.controller_listener_names)
    if (!(security->tls_listeners_.empty() && security->sasl_listeners_.empty()) &&
        !protocols->contains(configs::upper_case(name)))
      return failure(fmt::format("controller listener {} is missing from listener.security.protocol.map", name));
  for (const configs::Endpoint& listener : settings.listeners)
    if (auto warning = cleartext_warning(settings.text, listener)) security->warnings_.push_back(*warning);
  for (const auto& [name, value] : settings.text)
    if (security->is_unused_tls_key(name, value))
      security->warnings_.push_back(
          fmt::format("Configuration '{}' has no effect: it applies to no TLS listener of this node.", name));
  warn_about_unused_sasl_keys(settings.text, security->sasl_listeners_, security->warnings_);
  for (const auto& [name, value] : settings.text)
    if (name.ends_with("highwater.oauthbearer.groups.claim.name") && !value.empty() &&
        !security->group_sources_->has_token_groups())
      security->warnings_.push_back(fmt::format(
          "Configuration '{}' has no effect: it needs authorizer.class.name and a listener with OAUTHBEARER.", name));
  if (settings.is_broker) {
    HW_ASSIGN(security->registry_,
              RegistryClient::load(settings.text, settings.inter_broker_listener_name, security->warnings_));
  }
  return security;
}

link::Security* NodeSecurity::outgoing(const configs::BrokerSettings& settings, const std::string& name) {
  const std::vector<std::string>& controllers = settings.controller_listener_names;
  if (!controllers.empty() && name == configs::upper_case(controllers.front())) return &controller_;
  // A node that is only a controller connects to brokers just for automatic balancing.
  const bool reaches_brokers = settings.is_broker || settings.text.contains("highwater.auto.balance");
  return reaches_brokers && name == settings.inter_broker_listener_name ? &inter_broker_ : nullptr;
}

Result<void> NodeSecurity::load_listener(const configs::BrokerSettings& settings, const std::string& name,
                                         SecurityProtocol protocol, const Logger& log) {
  const bool accepts =
      std::ranges::find(settings.listeners, name, &configs::Endpoint::name) != settings.listeners.end();
  link::Security* const connects = outgoing(settings, name);
  if (protocol == SecurityProtocol::plaintext || (!accepts && connects == nullptr)) return {};
  if (auto checked = check_principal_builder(settings.text, name); !checked) return checked;
  const bool with_sasl = protocol != SecurityProtocol::ssl;
  if (protocol != SecurityProtocol::sasl_plaintext) {
    auto tls = std::make_shared<ListenerTls>(ListenerTls::Usage{name, with_sasl, accepts, connects != nullptr});
    if (auto loaded = tls->load(settings.text, warnings_); !loaded) return loaded;
    if (connects != nullptr) connects->tls = tls->client();
    tls_listeners_.push_back(tls);
  }
  if (!with_sasl) return accepts ? group_sources_->add_listener(settings.text, name, nullptr) : Result<void>();
  const auto own = accepts ? auth::SaslListener::create(settings.text, name, log) : nullptr;
  if (!own) return std::unexpected(own.error());
  sasl_listeners_[name] = *own;
  if (accepts) HW_TRY(group_sources_->add_listener(settings.text, name, own->get()));
  if (connects == nullptr) return {};
  const auto login = load_node_login(settings, name, own->get(), warnings_);
  if (!login) return std::unexpected(login.error());
  connects->sasl = *login;
  return {};
}

bool NodeSecurity::is_unused_tls_key(const std::string& name, const std::string& value) const {
  const configs::ConfigKey* key = configs::find_config(configs::Scope::broker, name);
  if (key == nullptr || !key->name.starts_with("ssl.") || key->support != configs::Support::built ||
      configs::is_default(*key, value))
    return false;
  return std::ranges::none_of(tls_listeners_, [&](const auto& listener) {
    return name == key->name || name == listener_prefix(listener->name()).append(key->name);
  });
}

void NodeSecurity::configure(server::ListenerSpec& listener) const {
  if (const auto found = sasl_listeners_.find(listener.info.name); found != sasl_listeners_.end())
    listener.info.sasl = found->second;
  for (const auto& tls : tls_listeners_) {
    if (tls->name() != listener.info.name) continue;
    listener.info.is_encrypted = true;
    listener.tls = tls->server();
    listener.principal_mapper = tls->principal_mapper();
  }
}

}  // namespace highwater::node
