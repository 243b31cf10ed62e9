#include "auth/client/logins.h"

#include "auth/settings/sasl_settings.h"
#include "machines/sasl/text.h"

namespace highwater::auth {

LoginResult client_login(const Properties& values) { return node_login(values, "", "sasl.mechanism"); }

LoginResult node_login(const Properties& values, std::string_view listener, std::string_view mechanism_key) {
  const std::string key(mechanism_key);
  const auto name = values.find(key);
  const bool is_set = name != values.end();
  const auto mechanism = sasl::parse_mechanism(is_set ? sasl::trimmed(name->second) : "GSSAPI");
  if (!mechanism) return failure(key + ": " + mechanism.error().text);
  const auto settings = SaslSettings::read(values, listener, *mechanism);
  if (!settings)
    return failure(settings.error().text + (is_set ? "" : " (" + key + " is not set, and defaults to GSSAPI)"));
  if (*mechanism == sasl::Mechanism::gssapi) return kerberos_login(*settings);
  if (*mechanism == sasl::Mechanism::oauthbearer) return oauth_login(*settings);
  return password_login(*settings);
}

}  // namespace highwater::auth
