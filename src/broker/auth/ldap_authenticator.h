// PLAIN against an LDAP directory. The checks run on threads of their own, so a directory that hangs delays only the
// logins that need it.
#pragma once

#include "broker/auth/authenticator.h"
#include "common/foundation/base/properties.h"

namespace highwater::auth {

// Reads the TLS stores, which blocks. It does not contact the directory.
AuthenticatorResult ldap_authenticator(const SaslSettings& settings, const Properties& ldap_keys, const Logger& log);

}  // namespace highwater::auth
