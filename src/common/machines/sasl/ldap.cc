#include "common/machines/sasl/ldap.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/secrets.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

bool is_user_name(std::string_view name) {
  return !name.empty() && name.size() <= user_name_bytes_max && is_utf8(name) && printable(name) == name;
}

}  // namespace

Result<void, Rejection> check_ldap_credentials(const PlainCredentials& credentials) {
  if (!is_user_name(credentials.user)) return reject_password("the user name is too long or not printable");
  if (credentials.password.empty() || credentials.password.size() > user_name_bytes_max)
    return reject_password("the password is empty or too long");
  return {};
}

// Filters and DNs both take any byte as \XX.
std::string ldap_escaped(std::string_view value) {
  std::string escaped;
  for (const char c : value) {
    const bool is_plain = is_letter(c) || is_digit(c) || c == '.' || c == '-' || c == '_' || c == '@';
    escaped += is_plain ? std::string(1, c) : fmt::format("\\{:02x}", static_cast<unsigned char>(c));
  }
  return escaped;
}

std::string ldap_user_dn(const LdapSettings& settings, std::string_view user) {
  std::string dn = settings.dn_template;
  return dn.replace(dn.find("{0}"), 3, ldap_escaped(user));
}

std::string ldap_full_dn(std::string_view base, const LdapServer& server) {
  return fmt::format("{}{}{}", base, base.empty() || server.suffix.empty() ? "" : ",", server.suffix);
}

std::string ldap_search_base(const LdapSettings& settings, const LdapServer& server) {
  return settings.dn_template.empty() ? ldap_full_dn(settings.search_base, server) : settings.search_base;
}

std::string ldap_user_filter(const LdapSettings& settings, std::string_view user) {
  return ldap_users_with(settings,
                         fmt::format("({}={}){}", settings.name_attribute, ldap_escaped(user), settings.filter));
}

std::string ldap_users_with(const LdapSettings& settings, std::string_view terms) {
  return fmt::format("(&(objectClass={}){})", settings.object_class, terms);
}

std::string_view ldap_domain_of(std::string_view dn) {
  std::size_t length = 0;
  const auto parts = split(dn, ',');
  for (auto part = parts.rbegin(); part != parts.rend() && lower_case(trimmed(*part)).starts_with("dc="); ++part)
    length += part->size() + (length == 0 ? 0 : 1);
  return trimmed(dn.substr(dn.size() - length));
}

bool ldap_bind_is_refused(int result_code) {
  // constraintViolation and unwillingToPerform are how some servers report a locked account. The others: noSuchObject,
  // invalidDNSyntax, inappropriateAuthentication, invalidCredentials, insufficientAccessRights.
  constexpr int codes[] = {19, 53, 32, 34, 48, 49, 50};
  return std::ranges::count(codes, result_code) > 0;
}

bool matches_stored_password(std::span<const std::string> stored, std::string_view password) {
  const std::string hash = crypto::hash_of(crypto::Hash::sha_256, password);
  return std::ranges::any_of(stored, [&](const std::string& value) {
    const bool is_hashed = value.starts_with('{') && value.contains('}');
    return !is_hashed && crypto::equal_secrets(hash, crypto::hash_of(crypto::Hash::sha_256, value));
  });
}

Result<std::string, Rejection> ldap_user_name(const LdapSettings& settings, std::string_view typed,
                                              std::span<const std::string> names) {
  if (names.size() != 1 || !is_user_name(names[0])) {
    return reject(
        fmt::format("the LDAP entry of {} must have one readable, printable value of the attribute {}, and has {}",
                    excerpt(typed), settings.name_attribute, names.size()),
        "Authentication failed: the directory entry has no unique user name");
  }
  if (settings.maps_names || names[0] == typed) return names[0];
  return reject(fmt::format("the LDAP directory spells the user name {} as {}; see ldap.principal.mapping",
                            excerpt(typed), excerpt(names[0])),
                fmt::format("Authentication failed: {}{}", ldap_spelling_hint, names[0]));
}

std::string LoginCache::key_of(const PlainCredentials& credentials) const {
  return crypto::hmac_of(crypto::Hash::sha_256, secret_, plain_message(credentials.user, credentials.password));
}

std::optional<std::string> LoginCache::find(const PlainCredentials& credentials, Instant now) const {
  const auto found = entries_.find(key_of(credentials));
  if (found == entries_.end() || now >= found->second.expiry) return std::nullopt;
  return found->second.user;
}

void LoginCache::add(const PlainCredentials& credentials, std::string user, Instant checked_at) {
  if (lifetime_ == Duration{}) return;
  if (entries_.size() >= entries_max)
    std::erase_if(entries_, [checked_at](const auto& entry) { return checked_at >= entry.second.expiry; });
  if (entries_.size() >= entries_max) entries_.clear();
  entries_.insert_or_assign(key_of(credentials), Entry{std::move(user), checked_at + lifetime_});
}

}  // namespace highwater::sasl
