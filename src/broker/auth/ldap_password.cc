#include "broker/auth/ldap_password.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/machines/sasl/ldap_attributes.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

struct Attempt {
  LdapSession& session;
  const sasl::PlainCredentials& credentials;
  PasswordCheck& check;
  const sasl::LdapSettings& settings = session.settings();

  // As while a directory is being restored. A refusal would stop clients for good, although their passwords are right.
  bool shows_no_user() {
    const std::string anybody = fmt::format("({}=*)", settings.name_attribute);
    const auto users = session.search_users(sasl::ldap_users_with(settings, anybody), {"1.1"}, 1);
    return users && users->empty();
  }

  Checked<io::LdapEntry> search_and_bind() {
    HW_TRY(session.bind_search_account());
    auto found = session.search_users(sasl::ldap_user_filter(settings, credentials.user), attributes(), 2);
    if (found && found->empty() && shows_no_user())
      return directory_unavailable(
          "no user entry can be read from the LDAP directory; check the search account and the ldap.user.* settings");
    HW_ASSIGN(io::LdapEntry entry, only_entry(std::move(found)));
    const std::string user = sasl::excerpt(credentials.user);
    if (settings.password_attribute.empty()) {
      HW_TRY(bind_user(entry.dn, user));
    } else if (!sasl::matches_stored_password(entry.values[1], credentials.password)) {
      return sasl::reject_password(
          fmt::format("wrong password for {}, or the user's {} attribute is hashed or not readable", user,
                      settings.password_attribute));
    }
    return entry;
  }

  Checked<io::LdapEntry> bind_and_read() {
    const std::string dn = sasl::ldap_user_dn(settings, credentials.user);
    HW_TRY(bind_user(dn, "a user"));
    const std::string terms = fmt::format("({}=*){}", settings.name_attribute, settings.filter);
    return only_entry(session.search({dn, 0, sasl::ldap_users_with(settings, terms), attributes(), 2}));
  }

  // The entry must be the one that Active Directory has bound. That is the one with this userPrincipalName anywhere in
  // the domain, and only without such an entry the one with this sAMAccountName (MS-ADTS, 5.1.1.1.1).
  Checked<io::LdapEntry> bind_and_search() {
    if (credentials.user.find_first_of("@\\/=") != std::string::npos)
      return sasl::reject("the user name must not include a domain",
                          "Authentication failed: give the user name without a domain");
    const std::string name = credentials.user + '@' + settings.upn_domain;
    HW_TRY(bind_user(name, "a user"));
    const std::string domain(sasl::ldap_domain_of(sasl::ldap_search_base(settings, session.server())));
    const auto find = [&](std::string_view attribute, std::string_view value) {
      return session.search({domain, 2, fmt::format("({}={})", attribute, sasl::ldap_escaped(value)), {"1.1"}, 2});
    };
    auto bound = find("userPrincipalName", name);
    if (bound && bound->empty() && lower_case(domain) == lower_case(sasl::ldap_domain_dn(settings.upn_domain)))
      bound = find("sAMAccountName", credentials.user);
    HW_ASSIGN(const io::LdapEntry entry, only_entry(std::move(bound)));
    const std::string terms = fmt::format("(distinguishedName={}){}", sasl::ldap_escaped(entry.dn), settings.filter);
    return only_entry(session.search_users(sasl::ldap_users_with(settings, terms), attributes(), 2));
  }

  // The name of an unknown user is not logged: it may be a password in the wrong field.
  Checked<void> bind_user(const std::string& name, std::string_view shown_name) {
    const auto bound = session.bind(name, credentials.password);
    if (bound) return {};
    if (!sasl::ldap_bind_is_refused(bound.error().code)) return directory_unavailable(bound.error().text);
    check.was_bind_refused = true;
    return sasl::reject_password(
        fmt::format("{} refused {}: {}", session.server().url, shown_name, bound.error().text));
  }

  std::vector<std::string> attributes() const {
    std::vector<std::string> names{settings.name_attribute};
    if (!settings.password_attribute.empty()) names.push_back(settings.password_attribute);
    for (const std::string_view name : sasl::ldap_status_attributes) names.emplace_back(name);
    return names;
  }

  Checked<io::LdapEntry> only_entry(Checked<LdapSession::Entries> entries) const {
    if (!entries) return directory_unavailable(entries.error().reason);
    if (entries->empty()) return sasl::reject_password("no entry of the directory matches the user");
    if (entries->size() > 1)
      return sasl::reject_password("several entries of the directory match " + sasl::excerpt(credentials.user));
    return std::move(entries->front());
  }
};

}  // namespace

Checked<void> check_password(LdapSession& session, const sasl::PlainCredentials& credentials, PasswordCheck& check) {
  const sasl::LdapSettings& settings = session.settings();
  Attempt attempt{session, credentials, check};
  HW_ASSIGN(const io::LdapEntry entry, !settings.upn_domain.empty()    ? attempt.bind_and_search()
                                       : !settings.dn_template.empty() ? attempt.bind_and_read()
                                                                       : attempt.search_and_bind());
  // A bind does not look at shadowExpire, and a comparison of passwords at nothing else.
  if (sasl::ldap_is_disabled(entry.values, io::read_wall()))
    return sasl::reject(sasl::excerpt(credentials.user) + " is disabled in the directory",
                        "Authentication failed: the directory has no enabled account for this user");
  HW_ASSIGN(check.user, sasl::ldap_user_name(settings, credentials.user, entry.values[0]));
  return {};
}

}  // namespace highwater::auth
