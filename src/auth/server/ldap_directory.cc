#include "auth/server/ldap_directory.h"

#include <fmt/core.h>

#include <algorithm>

#include "foundation/base/try.h"
#include "io/linux/clock.h"
#include "io/linux/ldap/ldap_connection.h"
#include "machines/sasl/text.h"

namespace highwater::auth {
namespace {

template <class T>
using Checked = Result<T, sasl::Rejection>;

// One login at one server.
class Attempt {
 public:
  Attempt(const sasl::LdapSettings& settings, const sasl::LdapServer& server, const sasl::PlainCredentials& credentials,
          Instant deadline, const std::atomic<bool>& cancelled)
      : settings_(settings), server_(server), credentials_(credentials), deadline_(deadline), connection_(cancelled) {}

  Checked<std::string> run(const io::tls::Context* tls) {
    if (const auto opened = open(tls); !opened) return directory_unavailable(opened.error().text);
    HW_ASSIGN(const io::LdapEntry entry, settings_.dn_template.empty() ? search_and_bind() : bind_and_read());
    return sasl::ldap_user_name(settings_, credentials_.user, entry.values[0]);
  }

 private:
  io::LdapConnection& within(Duration timeout) {
    connection_.set_deadline(std::min(deadline_, io::read_monotonic() + timeout));
    return connection_;
  }

  Result<void, io::LdapError> open(const io::tls::Context* tls) {
    using Security = sasl::LdapServer::Security;
    HW_TRY(within(settings_.connect_timeout).open({server_.host, server_.port}));
    if (server_.security == Security::start_tls) HW_TRY(connection_.request_tls());
    if (server_.security != Security::none) HW_TRY(connection_.begin_tls(*tls, server_.host));
    return {};
  }

  Checked<io::LdapEntry> search_and_bind() {
    if (!settings_.search_dn.empty()) {
      const auto bound = within(settings_.read_timeout).bind(settings_.search_dn, settings_.search_password);
      if (!bound) return directory_unavailable("ldap.java.naming.security.principal: " + bound.error().text);
    }
    HW_ASSIGN(io::LdapEntry entry, find_user(sasl::ldap_search_base(settings_, server_), settings_.search_scope));
    const std::string user = sasl::excerpt(credentials_.user);
    if (settings_.password_attribute.empty()) {
      HW_TRY(bind_user(entry.dn, user));
    } else if (!sasl::matches_stored_password(entry.values[1], credentials_.password)) {
      return sasl::reject_password(fmt::format("wrong password for {}, or its {} is hashed or not readable", user,
                                               settings_.password_attribute));
    }
    return entry;
  }

  Checked<io::LdapEntry> bind_and_read() {
    const std::string dn = sasl::ldap_user_dn(settings_, credentials_.user);
    HW_TRY(bind_user(dn, "a user"));
    return find_user(dn, 0);
  }

  // The name of an unknown user is not logged: it may be a password in the wrong field.
  Checked<void> bind_user(const std::string& dn, std::string_view shown_name) {
    const auto bound = within(settings_.read_timeout).bind(dn, credentials_.password);
    if (bound) return {};
    if (!sasl::ldap_bind_is_refused(bound.error().code)) return directory_unavailable(bound.error().text);
    return sasl::reject_password(fmt::format("{} refused {}: {}", server_.url, shown_name, bound.error().text));
  }

  Checked<io::LdapEntry> find_user(std::string base, int scope) {
    io::LdapSearch search{
        std::move(base), scope, sasl::ldap_user_filter(settings_, credentials_.user), {settings_.name_attribute}, 2};
    if (!settings_.password_attribute.empty()) search.attributes.push_back(settings_.password_attribute);
    auto entries = within(settings_.read_timeout).search(search);
    if (!entries) return directory_unavailable(entries.error().text);
    if (entries->empty()) return sasl::reject_password("no entry of the directory matches the user");
    if (entries->size() > 1)
      return sasl::reject_password("several entries of the directory match " + sasl::excerpt(credentials_.user));
    return std::move(entries->front());
  }

  const sasl::LdapSettings& settings_;
  const sasl::LdapServer& server_;
  const sasl::PlainCredentials& credentials_;
  Instant deadline_;
  io::LdapConnection connection_;
};

}  // namespace

std::unexpected<sasl::Rejection> directory_unavailable(std::string reason) {
  return std::unexpected(
      sasl::Rejection{.reason = std::move(reason),
                      .message = "The login cannot be checked, because the LDAP directory is unavailable",
                      .is_transient = true});
}

Result<std::string, sasl::Rejection> LdapDirectory::check(const sasl::PlainCredentials& credentials, Instant deadline,
                                                          const std::atomic<bool>& cancelled) {
  const std::size_t count = settings_.servers.size();
  const std::size_t first = preferred_;
  std::string reasons;
  for (std::size_t i = 0; i < count && io::read_monotonic() < deadline && !cancelled; ++i) {
    std::size_t index = (first + i) % count;
    const sasl::LdapServer& server = settings_.servers[index];
    auto user = Attempt(settings_, server, credentials, deadline, cancelled).run(tls_.get());
    if (user || !user.error().is_transient) {
      preferred_ = index;
      return user;
    }
    reasons += fmt::format("{}{}: {}", reasons.empty() ? "" : "; ", server.url, user.error().reason);
    // Even if this login runs out of time, the next one begins at another server.
    preferred_.compare_exchange_strong(index, (index + 1) % count);
  }
  return directory_unavailable("the LDAP directory is unavailable: " +
                               (reasons.empty() ? "earlier logins are still waiting for it" : reasons));
}

}  // namespace highwater::auth
