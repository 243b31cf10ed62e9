// Checks a user's password at one LDAP server.
#pragma once

#include <string>

#include "broker/auth/ldap_session.h"

namespace highwater::auth {

struct PasswordCheck {
  std::string user;               // the directory's spelling
  bool was_bind_refused = false;  // which counts toward the lockout of the account
};

// Fills `check`, also when it fails.
Checked<void> check_password(LdapSession& session, const sasl::PlainCredentials& credentials, PasswordCheck& check);

}  // namespace highwater::auth
