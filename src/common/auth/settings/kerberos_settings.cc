#include "common/auth/settings/kerberos_settings.h"

#include "common/io/linux/identity/local_sources.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {

Result<KerberosSettings> read_kerberos_settings(const SaslSettings& settings) {
  auto realm = io::load_kerberos(settings.system_property("java.security.krb5.conf"));
  if (!realm) return std::unexpected(realm.error());
  const sasl::LoginModule& entry = settings.login_module();
  if (!entry.is_enabled("useKeyTab") && !entry.is_enabled("useTicketCache"))
    return settings.jaas_failure("set useKeyTab=true with keyTab and principal, or on a client useTicketCache=true");
  io::KerberosLogin login;
  if (entry.option("principal") != "*") login.principal = entry.option("principal");
  if (entry.is_enabled("useTicketCache")) login.ticket_cache = entry.option("ticketCache");
  if (entry.is_enabled("useKeyTab")) login.keytab = entry.option("keyTab");
  if (lower_case(login.keytab).starts_with("file:")) login.keytab.erase(0, login.keytab.find(':') + 1);
  if (!login.keytab.empty()) {
    const auto readable = io::read_credential_file(login.keytab);
    if (!readable) return settings.jaas_failure("keyTab: " + readable.error().text);
  }
  return KerberosSettings{std::move(login), std::move(*realm)};
}

}  // namespace highwater::auth
