#include "common/machines/sasl/plain.h"

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/secrets.h"
#include "common/machines/sasl/text.h"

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

Result<PlainCredentials, Rejection> parse_plain_message(std::string_view message) {
  const auto parts = split(message, '\0', 4);
  if (parts.size() != 3) {
    return reject("malformed message",
                  "Invalid SASL/PLAIN response: expected 3 tokens, got " + std::to_string(parts.size()));
  }
  if (parts[1].empty()) return reject("no user name", "Authentication failed: username not specified");
  if (parts[2].empty()) return reject("no password", "Authentication failed: password not specified");
  return PlainCredentials{std::string(parts[0]), std::string(parts[1]), std::string(parts[2])};
}

std::unexpected<Rejection> reject_password(std::string reason) {
  return reject(std::move(reason), "Authentication failed: Invalid username or password");
}

ServerStep PlainCredentials::accept_as(std::string name) const {
  if (!authorization_id.empty() && authorization_id != user) return reject_authorization_id();
  return ServerReply{"", Identity{std::move(name)}};
}

ServerStep PlainAccounts::authenticate(std::string_view message) const {
  HW_ASSIGN(const PlainCredentials credentials, parse_plain_message(message));
  const std::string hash = crypto::hash_of(crypto::Hash::sha_256, credentials.password);
  const auto account = password_hashes_.find(credentials.user);
  // An unknown name is not logged: it may be a password in the wrong field.
  if (account == password_hashes_.end()) return reject_password("unknown user");
  if (!crypto::equal_secrets(hash, account->second))
    return reject_password("wrong password for " + excerpt(credentials.user));
  return credentials.accept_as(credentials.user);
}

}  // namespace highwater::sasl
