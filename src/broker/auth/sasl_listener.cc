#include "broker/auth/sasl_listener.h"

#include "broker/auth/ldap_authenticator.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/machines/sasl/ldap_settings.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

AuthenticatorResult create_authenticator(const SaslSettings& settings, const Properties& ldap_keys, const Logger& log) {
  if (settings.text("sasl.server.callback.handler.class") == sasl::ldap_handler_class)
    return ldap_authenticator(settings, ldap_keys, log);
  if (settings.mechanism() == sasl::Mechanism::plain) return plain_authenticator(settings, log);
  if (settings.mechanism() == sasl::Mechanism::oauthbearer) return oauth_authenticator(settings, log);
  if (settings.mechanism() == sasl::Mechanism::gssapi) return kerberos_authenticator(settings);
  return scram_authenticator(settings);
}

}  // namespace

Result<std::shared_ptr<const SaslListener>> SaslListener::create(const Properties& values, std::string_view listener,
                                                                 const Logger& log) {
  std::string key = "listener.name." + lower_case(listener) + ".sasl.enabled.mechanisms";
  if (!values.contains(key)) key = "sasl.enabled.mechanisms";
  const bool is_set = values.contains(key);
  const Logger listener_log = log.named("kafka.security.Sasl", "[Listener " + std::string(listener) + "] ");
  auto created = std::make_shared<SaslListener>();
  for (const std::string& name : split_list(is_set ? values.at(key) : "GSSAPI")) {
    if (created->find(name) != nullptr) continue;
    const auto mechanism = sasl::parse_mechanism(name);
    if (!mechanism) return failure(key + ": " + mechanism.error().text);
    const auto settings = SaslSettings::read(values, listener, *mechanism);
    if (!settings)
      return failure(settings.error().text + (is_set ? "" : " (" + key + " is not set, and defaults to GSSAPI)"));
    auto authenticator = create_authenticator(*settings, sasl::ldap_keys_of_listener(values, listener), listener_log);
    if (!authenticator) return std::unexpected(authenticator.error());
    created->mechanisms.push_back(
        {*mechanism, settings->milliseconds("connections.max.reauth.ms"), std::move(*authenticator)});
    created->frame_bytes_max = static_cast<std::size_t>(settings->number("sasl.server.max.receive.size"));
    created->login_timeout = settings->milliseconds("highwater.login.timeout.ms");
    created->failure_delay = settings->milliseconds("connection.failed.authentication.delay.ms");
  }
  if (created->mechanisms.empty()) return failure(key + " must name at least one mechanism");
  return created;
}

const EnabledMechanism* SaslListener::find(std::string_view name) const {
  for (const EnabledMechanism& enabled : mechanisms)
    if (sasl::mechanism_name(enabled.mechanism) == name) return &enabled;
  return nullptr;
}

}  // namespace highwater::auth
