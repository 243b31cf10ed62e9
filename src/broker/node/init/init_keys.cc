#include "broker/node/init/init_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/node/config/load.h"
#include "broker/node/config/slips.h"
#include "broker/node/config/takeover_warnings.h"
#include "common/auth/providers/config_providers.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/foundation/base/secret_text.h"
#include "common/machines/configs/authorizer_settings.h"
#include "common/machines/configs/broker_rules.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/plugin_settings.h"
#include "common/machines/configs/values.h"
#include "common/machines/configs/waiting.h"
#include "common/machines/sasl/ldap_settings.h"

namespace highwater::node {
namespace {

KeyVerdict judge_unknown(const std::string& name, const std::string& value, const configs::ConfigMap& values) {
  if (name.starts_with("zookeeper."))
    return values.contains("process.roles")
               ? KeyVerdict{name, hide_secrets(name, value), KeyFate::ignored, "ZooKeeper was removed in Kafka 4.0"}
               : KeyVerdict{name, hide_secrets(name, value), KeyFate::refused,
                            "ZooKeeper was removed in Kafka 4.0: migrate the cluster to KRaft first"};
  if (configs::is_authorizer_key(name)) {
    const auto settings = configs::authorizer_settings(values);
    if (!settings && name == configs::super_users_key) return {name, value, KeyFate::refused, settings.error().text};
    if (configs::has_authorizer(values)) return {name, value, KeyFate::acts, ""};
    return {name, value, KeyFate::ignored, "authorizer.class.name is not set"};
  }
  if (auth::is_provider_key(name)) {
    const auto providers = auth::ConfigProviders::read(values, auth::ReferenceSource::server_file);
    if (providers && providers->uses(name)) return {name, value, KeyFate::acts, ""};
    return {name, "[hidden]", KeyFate::ignored, "not the class or a parameter of a provider in config.providers"};
  }
  if (!sasl::ldap_key_of(name).empty()) {
    const auto why = sasl::why_ldap_key_is_unused(name, values);
    return {name, sasl::is_secret_ldap_key(name) ? "[hidden]" : value, why ? KeyFate::ignored : KeyFate::acts,
            why.value_or("")};
  }
  if (configs::is_tiering_plugin_key(name, values)) {
    const auto why = configs::why_plugin_key_is_unused(name, values);
    return {name, "[hidden]", why ? KeyFate::ignored : KeyFate::acts, why.value_or("")};
  }
  if (is_plugin_key(name)) return {name, "[hidden]", KeyFate::ignored, "it configures a Java plug-in"};
  const std::string_view nearest = configs::nearest_config(configs::Scope::broker, name);
  return {name, hide_secrets(name, value), KeyFate::ignored,
          nearest.empty() ? std::string("not a Kafka 4.4 key")
                          : fmt::format("not a Kafka 4.4 key; did you mean {}?", nearest)};
}

KeyVerdict judge(const std::string& name, const std::string& value, const configs::ConfigMap& values) {
  if (auto checked = auth::SaslSettings::check_class(name, configs::trim(value)); !checked)
    return {name, value, KeyFate::refused, checked.error().text};
  const configs::ConfigKey* key = configs::find_config(configs::Scope::broker, name);
  if (key == nullptr) return judge_unknown(name, value, values);
  const std::string shown = key->sensitive() ? std::string(hidden_text) : hide_secrets(name, value);
  if (auto checked = check_entry(name, value); !checked)
    return {name, shown, KeyFate::refused, key->sensitive() ? "invalid value" : checked.error().text};
  if (auto checked = configs::check_class(name, configs::trim(value)); !checked)
    return {name, shown, KeyFate::refused, checked.error().text};
  if (const auto why = configs::why_tiering_key_is_unused(name, values)) return {name, shown, KeyFate::ignored, *why};
  if (reporter_warning(name, value)) return {name, shown, KeyFate::ignored, "Java classes do not load"};
  switch (key->support) {
    case configs::Support::built:
      return {name, shown, KeyFate::acts, ""};
    case configs::Support::not_yet:
      if (configs::is_default(*key, value))
        return {name, shown, KeyFate::waits, "default value; not implemented in this version"};
      return {name, shown, KeyFate::waits, "accepted, but not implemented in this version"};
    case configs::Support::without_effect:
      return {name, shown, KeyFate::ignored, "for a part of Apache Kafka that Highwater does not need"};
  }
  return {name, shown, KeyFate::acts, ""};
}

void blame_tiering_key(const configs::ConfigMap& values, std::vector<KeyVerdict>& verdicts) {
  if (!configs::has_tiered_storage(values)) return;
  const auto settings = configs::resolve_tiering_settings(values);
  if (settings) return;
  const auto blamed = std::ranges::find(verdicts, settings.error().key, &KeyVerdict::key);
  if (blamed->fate != KeyFate::refused) *blamed = {blamed->key, blamed->value, KeyFate::refused, settings.error().text};
}

}  // namespace

std::string_view fate_name(KeyFate fate) {
  switch (fate) {
    case KeyFate::acts:
      return "acts";
    case KeyFate::waits:
      return "waits";
    case KeyFate::ignored:
      return "ignored";
    case KeyFate::refused:
      return "refused";
  }
  return "?";
}

std::vector<KeyVerdict> judge_keys(const configs::ConfigMap& values) {
  std::vector<KeyVerdict> verdicts;
  for (const auto& [name, value] : values) verdicts.push_back(judge(name, value, values));
  blame_tiering_key(values, verdicts);
  return verdicts;
}

}  // namespace highwater::node
