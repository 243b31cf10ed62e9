// The rules of a PLAIN login against an LDAP directory: what to ask, and what the responses mean (RFC 4511, 4513).
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/machines/sasl/ldap_settings.h"
#include "common/machines/sasl/plain.h"

namespace highwater::sasl {

// Parts of what a client is told. Services recognize them.
inline constexpr std::string_view ldap_spelling_hint = "log in as ";
inline constexpr std::string_view ldap_unavailable_message =
    "The login cannot be checked, because the LDAP directory is unavailable";

// Refuses what must not reach a directory: a name that is not printable UTF-8, and a name or a password beyond
// user_name_bytes_max.
Result<void, Rejection> check_ldap_credentials(const PlainCredentials& credentials);

// For a filter or a DN.
std::string ldap_escaped(std::string_view value);
// The DN of the template for `user`, escaped by RFC 4514.
std::string ldap_user_dn(const LdapSettings& settings, std::string_view user);
// `base` with the DN of the server's URL.
std::string ldap_full_dn(std::string_view base, const LdapServer& server);
std::string ldap_search_base(const LdapSettings& settings, const LdapServer& server);
// Matches the entry of `user`, escaped by RFC 4515.
std::string ldap_user_filter(const LdapSettings& settings, std::string_view user);
// Matches the entries of users that also meet `terms`, each of which is in parentheses.
std::string ldap_users_with(const LdapSettings& settings, std::string_view terms);
// The components at the end of a DN that name the domain, such as "DC=corp,DC=test".
std::string_view ldap_domain_of(std::string_view dn);

// Whether the result code of a user's bind is a verdict on the account, not a fault of the server.
bool ldap_bind_is_refused(int result_code);
// For ldap.user.password.attribute. A hash such as {SSHA}... matches nothing, not even its own text.
bool matches_stored_password(std::span<const std::string> stored, std::string_view password);

// The user name of an entry whose password was accepted. `names` are the values of its name attribute. Directories
// match names loosely, so this gives each entry one name: otherwise, its owner could avoid DENY ACLs and quotas.
Result<std::string, Rejection> ldap_user_name(const LdapSettings& settings, std::string_view typed,
                                              std::span<const std::string> names);

// Recent logins with one outcome. It holds keyed hashes of the credentials.
class LoginCache {
 public:
  static constexpr std::size_t entries_max = 10'000;

  // `secret` is random.
  LoginCache(std::string secret, Duration lifetime) : secret_(std::move(secret)), lifetime_(lifetime) {}

  std::optional<std::string> find(const PlainCredentials& credentials, Instant now) const;
  // `checked_at` is when the check began.
  void add(const PlainCredentials& credentials, std::string user, Instant checked_at);
  std::string key_of(const PlainCredentials& credentials) const;

 private:
  struct Entry {
    std::string user;
    Instant expiry;
  };

  std::string secret_;
  Duration lifetime_;
  std::map<std::string, Entry> entries_;  // at most entries_max
};

}  // namespace highwater::sasl
