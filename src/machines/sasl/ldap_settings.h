// The ldap.* keys of a listener that checks PLAIN logins in an LDAP directory. Names and meanings are those of
// Confluent's LdapAuthenticateCallbackHandler. Like the keys of any plug-in, they are not in the key tables.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "foundation/base/properties.h"
#include "foundation/base/result.h"
#include "foundation/base/time.h"

namespace highwater::sasl {

inline constexpr std::string_view ldap_handler_class =
    "io.confluent.security.auth.provider.ldap.LdapAuthenticateCallbackHandler";

struct LdapServer {
  enum class Security : std::uint8_t { none, tls, start_tls };

  std::string url;  // scheme, host and port, for messages
  std::string host;
  std::uint16_t port = 0;
  Security security = Security::none;
  std::string suffix;  // the DN in the URL, to which the search base is relative
};

struct LdapSettings {
  std::vector<LdapServer> servers;  // at least one
  Duration connect_timeout;         // includes the TLS handshake
  Duration read_timeout;            // of one operation
  Duration cache_time;

  std::string dn_template;  // if set, there is no search account and no search base
  std::string search_dn;    // empty: the search is anonymous
  std::string search_password;
  std::string search_base;
  int search_scope = 1;  // RFC 4511, 4.5.1.2
  std::string object_class;
  std::string filter;  // empty, or in parentheses
  std::string name_attribute;
  std::string password_attribute;  // empty: the user binds
  bool maps_names = false;         // any spelling that the directory matches logs in

  // `values` has the keys that apply to the listener, without their prefix. Fails for a bad value, and for a key that
  // has no effect but could be meant to restrict or protect logins. A failure shows no secret.
  static Result<LdapSettings> parse(const Properties& values);
};

// "ldap.x" for "ldap.x", "listener.name.a.ldap.x" and "listener.name.a.plain.ldap.x"; the same for "highwater.ldap.x".
// Empty for all other names.
std::string_view ldap_key_of(std::string_view name);
bool is_secret_ldap_key(std::string_view name);
// Why the LDAP key `name` of a node's configuration has no effect; nothing if it has one.
std::optional<std::string> why_ldap_key_is_unused(std::string_view name, const Properties& config);

}  // namespace highwater::sasl
