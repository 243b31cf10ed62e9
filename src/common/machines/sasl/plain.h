// SASL/PLAIN (RFC 4616): one message with a user name and a password.
#pragma once

#include <string>
#include <string_view>

#include "common/machines/sasl/jaas.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::sasl {

std::string plain_message(std::string_view user, std::string_view password);

struct PlainCredentials {
  std::string authorization_id;
  std::string user;
  std::string password;

  // The last step, once the password is verified. `name` is the account's own spelling of `user`.
  ServerStep accept_as(std::string name) const;
};

// Neither the user nor the password is empty.
Result<PlainCredentials, Rejection> parse_plain_message(std::string_view message);
// The client is not told whether the name or the password was wrong.
std::unexpected<Rejection> reject_password(std::string reason);

class PlainAccounts {
 public:
  // The accounts are the module's options user_<name>="<password>".
  explicit PlainAccounts(const LoginModule& entry);

  bool empty() const { return password_hashes_.empty(); }
  ServerStep authenticate(std::string_view message) const;

 private:
  Properties password_hashes_;  // hashes, so that the time of a comparison does not reveal a password's length
};

}  // namespace highwater::sasl
