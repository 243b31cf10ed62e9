// The ldap.* keys of a listener that checks PLAIN logins in an LDAP directory, or reads groups from it. Names and
// meanings are those of Confluent's LdapAuthenticateCallbackHandler and LDAP authorizer. Like the keys of any plug-in,
// they are not in the key tables.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/foundation/regex/regex.h"

namespace highwater::sasl {

inline constexpr std::string_view ldap_handler_class =
    "io.confluent.security.auth.provider.ldap.LdapAuthenticateCallbackHandler";

inline constexpr std::string_view ldap_group_logins_key = "highwater.ldap.groups.for";
// Its values, besides the names of mechanisms.
inline constexpr std::string_view certificate_login = "SSL";
inline constexpr std::string_view delegation_token_login = "DELEGATION_TOKEN";

struct LdapServer {
  enum class Security : std::uint8_t { none, tls, start_tls };

  std::string url;  // scheme, host and port, for messages
  std::string host;
  std::uint16_t port = 0;
  Security security = Security::none;
  std::string suffix;  // the DN in the URL, to which the search base is relative
};

struct LdapGroupSettings {
  bool from_user_entries =
      false;  // ldap.search.mode=USERS: only `member_of_attribute`, `name_pattern` and `logins` apply
  std::string member_of_attribute;
  std::string search_base;
  int search_scope = 1;
  std::string object_class;
  std::string filter;  // empty, or in parentheses
  std::string name_attribute;
  std::string member_attribute;
  std::optional<Regex> name_pattern;  // its first group is the name; a value that does not match names no group
  std::vector<std::string> logins;    // whose users get groups, besides those whose password the directory checks
};

struct LdapSettings {
  std::vector<LdapServer> servers;  // at least one
  Duration connect_timeout;         // includes the TLS handshake
  Duration read_timeout;            // of one operation
  Duration cache_time;
  Duration refusal_time;
  Duration refresh_interval;
  Duration retry_timeout;  // how long groups stay known while the directory is unavailable

  // At most one of these two is set. The user then binds without a search.
  std::string dn_template;
  std::string upn_domain;  // of the template {0}@domain
  std::string search_dn;   // empty: the search is anonymous
  std::string search_password;
  std::string search_base;
  int search_scope = 1;  // RFC 4511, 4.5.1.2
  std::string object_class;
  std::string filter;  // empty, or in parentheses
  std::string name_attribute;
  std::string password_attribute;  // empty: the user binds
  bool maps_names = false;         // any spelling that the directory matches logs in
  std::optional<LdapGroupSettings> groups;

  // Whether users can be found without their password.
  bool can_look_up() const { return !search_dn.empty() || (dn_template.empty() && upn_domain.empty()); }

  // `values` has the keys that apply to the listener, without their prefix. Fails for a bad value, and for a key that
  // has no effect but could be meant to restrict or protect logins. A failure shows no secret.
  static Result<LdapSettings> parse(const Properties& values);
};

// "DC=corp,DC=test" for "corp.test".
std::string ldap_domain_dn(std::string_view domain);
// The LDAP keys of a node's configuration that apply to a listener, without their prefix.
Properties ldap_keys_of_listener(const Properties& config, std::string_view listener);
// "ldap.x" for "ldap.x", "listener.name.a.ldap.x" and "listener.name.a.plain.ldap.x"; the same for "highwater.ldap.x".
// Empty for all other names.
std::string_view ldap_key_of(std::string_view name);
bool is_secret_ldap_key(std::string_view name);
// Why the LDAP key `name` of a node's configuration has no effect; nothing if it has one.
std::optional<std::string> why_ldap_key_is_unused(std::string_view name, const Properties& config);

}  // namespace highwater::sasl
