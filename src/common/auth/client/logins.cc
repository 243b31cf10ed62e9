#include "common/auth/client/logins.h"

#include <algorithm>

#include "common/auth/client/renewable_login.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {

LoginResult client_login(const Properties& values) {
  if (auto renewable = RenewableLogin::find(values)) return renewable;
  if (!SaslSettings::selects_msk(values)) return node_login(values, "", "sasl.mechanism");
  const auto settings = SaslSettings::read_for_msk(values);
  if (!settings) return std::unexpected(settings.error());
  return msk_login(*settings);
}

bool is_client_sasl_key(std::string_view key) {
  constexpr std::string_view keys[] = {"sasl.client.callback.handler.class",
                                       "sasl.jaas.config",
                                       "sasl.kerberos.service.name",
                                       "sasl.login.callback.handler.class",
                                       "sasl.login.class",
                                       "sasl.login.connect.timeout.ms",
                                       "sasl.login.read.timeout.ms",
                                       "sasl.login.refresh.buffer.seconds",
                                       "sasl.login.refresh.min.period.seconds",
                                       "sasl.login.refresh.window.factor",
                                       "sasl.login.refresh.window.jitter",
                                       "sasl.login.retry.backoff.max.ms",
                                       "sasl.login.retry.backoff.ms",
                                       "sasl.mechanism",
                                       "sasl.oauthbearer.client.credentials.client.id",
                                       "sasl.oauthbearer.client.credentials.client.secret",
                                       "sasl.oauthbearer.header.urlencode",
                                       "sasl.oauthbearer.jwt.retriever.class",
                                       "sasl.oauthbearer.jwt.validator.class",
                                       "sasl.oauthbearer.scope",
                                       "sasl.oauthbearer.token.endpoint.url"};
  return std::ranges::count(keys, key) > 0;
}

LoginResult node_login(const Properties& values, std::string_view listener, std::string_view mechanism_key) {
  const std::string key(mechanism_key);
  const auto name = values.find(key);
  const bool is_set = name != values.end();
  const auto mechanism = sasl::parse_mechanism(is_set ? trimmed(name->second) : "GSSAPI");
  if (!mechanism) return failure(key + ": " + mechanism.error().text);
  const auto settings = SaslSettings::read(values, listener, *mechanism);
  if (!settings)
    return failure(settings.error().text + (is_set ? "" : " (" + key + " is not set, and defaults to GSSAPI)"));
  if (*mechanism == sasl::Mechanism::gssapi) return kerberos_login(*settings);
  if (*mechanism == sasl::Mechanism::oauthbearer) return oauth_login(*settings);
  return password_login(*settings);
}

}  // namespace highwater::auth
