// SASL/PLAIN (RFC 4616): one message with a user name and a password.
#pragma once

#include <string>
#include <string_view>

#include "machines/sasl/jaas.h"
#include "machines/sasl/mechanism.h"

namespace highwater::sasl {

std::string plain_message(std::string_view user, std::string_view password);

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
