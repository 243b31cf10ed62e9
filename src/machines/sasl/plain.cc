#include "machines/sasl/plain.h"

#include "foundation/crypto/secrets.h"
#include "machines/sasl/text.h"

namespace highwater::sasl {

std::string plain_message(std::string_view user, std::string_view password) {
  return '\0' + std::string(user) + '\0' + std::string(password);
}

PlainAccounts::PlainAccounts(const LoginModule& entry) {
  for (const auto& [option, password] : entry.options) {
    std::string_view user = option;
    if (consume(user, "user_")) password_hashes_.emplace(user, crypto::hash_of(crypto::Hash::sha_256, password));
  }
}

ServerStep PlainAccounts::authenticate(std::string_view message) const {
  const auto parts = split(message, '\0', 4);
  if (parts.size() != 3) {
    return reject("malformed message",
                  "Invalid SASL/PLAIN response: expected 3 tokens, got " + std::to_string(parts.size()));
  }
  const std::string_view authorization_id = parts[0];
  const std::string_view user = parts[1];
  const std::string_view password = parts[2];
  if (user.empty()) return reject("no user name", "Authentication failed: username not specified");
  if (password.empty()) return reject("no password", "Authentication failed: password not specified");

  constexpr const char* invalid = "Authentication failed: Invalid username or password";
  const std::string hash = crypto::hash_of(crypto::Hash::sha_256, password);
  const auto account = password_hashes_.find(user);
  // An unknown name is not logged: it may be a password in the wrong field.
  if (account == password_hashes_.end()) return reject("unknown user", invalid);
  if (!crypto::equal_secrets(hash, account->second)) return reject("wrong password for " + excerpt(user), invalid);
  if (!authorization_id.empty() && authorization_id != user) return reject_authorization_id();
  return ServerReply{"", Identity{std::string(user)}};
}

}  // namespace highwater::sasl
