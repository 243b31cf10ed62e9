// The options of the JDK's Krb5LoginModule, translated for MIT krb5.
#pragma once

#include <string>
#include <string_view>

#include "common/auth/settings/sasl_settings.h"
#include "common/io/linux/identity/kerberos.h"

namespace highwater::auth {

// What both sides sign at the end of SASL/GSSAPI (RFC 4752): no security layer, and so no buffer size.
inline constexpr std::string_view no_security_layer{"\1\0\0\0", 4};

struct KerberosSettings {
  io::KerberosLogin login;
  std::string default_realm;
};

// Also loads the library, and checks that the keytab is readable.
Result<KerberosSettings> read_kerberos_settings(const SaslSettings& settings);

}  // namespace highwater::auth
