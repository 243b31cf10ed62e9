#include "broker/node/listener_sasl.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/auth/sasl_listener.h"
#include "broker/node/listener_tls.h"
#include "common/auth/client/logins.h"
#include "common/machines/configs/values.h"
#include "common/machines/configs/waiting.h"
#include "common/machines/sasl/text.h"

namespace highwater::node {
namespace {

// `prefix` is what stands before `key` in the name of a setting.
bool reaches_listener(std::string_view prefix, std::string_view key, const SaslListeners::value_type& listener) {
  if (!prefix.empty() && !sasl::consume(prefix, listener_prefix(listener.first))) return false;
  if (prefix.empty()) return key != "sasl.jaas.config";
  prefix.remove_suffix(1);
  return prefix == lower_case(prefix) &&
         (listener.second == nullptr || listener.second->find(sasl::upper_case(prefix)) != nullptr);
}

}  // namespace

Result<std::shared_ptr<link::SaslLogin>> load_node_login(const configs::BrokerSettings& settings,
                                                         const std::string& listener, const auth::SaslListener* own,
                                                         std::vector<std::string>& warnings) {
  const bool to_controllers = settings.is_controller_listener(listener);
  const char* key = to_controllers ? "sasl.mechanism.controller.protocol" : "sasl.mechanism.inter.broker.protocol";
  const std::string mechanism(configs::trim(configs::ConfigReader(configs::Scope::broker, settings.text).text(key)));
  if (own != nullptr && own->find(mechanism) == nullptr)
    return failure(fmt::format("{} is {}, which is not in the listener's sasl.enabled.mechanisms", key, mechanism));
  if (to_controllers && settings.is_controller && mechanism.starts_with("SCRAM")) {
    const std::string problem = fmt::format(
        "{} is {}, but several controllers must connect before they can read the SCRAM users from the metadata log; "
        "use "
        "another mechanism or mutual TLS",
        key, mechanism);
    if (settings.quorum.voters.size() > 1) return failure(problem);
    if (settings.quorum.voters.empty()) warnings.push_back(problem + '.');
  }
  return auth::node_login(settings.text, listener, key);
}

void warn_about_unused_sasl_keys(const configs::ConfigMap& config, const SaslListeners& listeners,
                                 std::vector<std::string>& warnings) {
  for (const auto& [name, value] : config) {
    const configs::ConfigKey* key = configs::find_config(configs::Scope::broker, name);
    if (key == nullptr || key->support != configs::Support::built || configs::is_default(*key, value)) continue;
    if (!key->name.starts_with("sasl.") && key->name != "connections.max.reauth.ms") continue;
    const std::string_view prefix = std::string_view(name).substr(0, name.size() - key->name.size());
    if (std::ranges::any_of(listeners, [&](const auto& each) { return reaches_listener(prefix, key->name, each); }))
      continue;
    warnings.push_back(fmt::format(
        "Configuration '{}' has no effect: it applies to no SASL listener and mechanism of this node{}.", name,
        key->name == "sasl.jaas.config" ? " (it needs the prefix listener.name.<listener>.<mechanism>)" : ""));
  }
}

}  // namespace highwater::node
