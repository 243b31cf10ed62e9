#include "broker/auth/ldap_session.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <tuple>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"

namespace highwater::auth {
namespace {

// RFC 4511, 4.1.9.
constexpr int size_limit_exceeded = 4;
constexpr int referral = 10;
constexpr int admin_limit_exceeded = 11;
constexpr int no_such_object = 32;
constexpr int invalid_dn_syntax = 34;
constexpr int invalid_credentials = 49;

// For the whole process, because a directory counts the failed binds of all listeners together.
struct RefusedSearchAccounts {
  struct Refusal {
    Instant expiry;
    std::string reason;
  };

  std::mutex mutex;
  std::map<std::tuple<std::string, std::string, std::string>, Refusal> refusals;  // by URL, DN and password
};

RefusedSearchAccounts& refused_search_accounts() {
  static RefusedSearchAccounts accounts;
  return accounts;
}

}  // namespace

std::unexpected<sasl::Rejection> directory_unavailable(std::string reason) {
  return std::unexpected(sasl::Rejection{
      .reason = std::move(reason), .message = std::string(sasl::ldap_unavailable_message), .is_transient = true});
}

io::LdapConnection& LdapSession::within(Duration timeout) {
  connection_.set_deadline(std::min(deadline_, io::read_monotonic() + timeout));
  return connection_;
}

Result<void, io::LdapError> LdapSession::connect(const io::tls::Context* tls) {
  using Security = sasl::LdapServer::Security;
  HW_TRY(within(settings_.connect_timeout).open({server_.host, server_.port}));
  if (server_.security == Security::start_tls) HW_TRY(connection_.request_tls());
  if (server_.security != Security::none) HW_TRY(connection_.begin_tls(*tls, server_.host));
  return {};
}

Checked<void> LdapSession::open(const io::tls::Context* tls) {
  if (const auto opened = connect(tls); !opened) return directory_unavailable(opened.error().text);
  return {};
}

Checked<void> LdapSession::bind_search_account() {
  if (settings_.search_dn.empty()) return {};
  auto& [mutex, refusals] = refused_search_accounts();
  const std::tuple key(server_.url, settings_.search_dn, settings_.search_password);
  std::unique_lock lock(mutex);
  if (const auto found = refusals.find(key); found != refusals.end() && io::read_monotonic() < found->second.expiry)
    return directory_unavailable(found->second.reason);
  lock.unlock();
  const auto bound = bind(settings_.search_dn, settings_.search_password);
  if (bound) return {};
  std::string reason = "ldap.java.naming.security.principal: " + bound.error().text;
  lock.lock();
  if (bound.error().code == invalid_credentials)
    refusals[key] = {io::read_monotonic() + settings_.refusal_time, reason};
  return directory_unavailable(std::move(reason));
}

Result<void, io::LdapError> LdapSession::bind(const std::string& name, const std::string& password) {
  return within(settings_.read_timeout).bind(name, password);
}

Checked<LdapSession::Entries> LdapSession::search(const io::LdapSearch& search) {
  auto entries = within(settings_.read_timeout).search(search);
  if (entries) return std::move(*entries);
  if (entries.error().code == size_limit_exceeded || entries.error().code == admin_limit_exceeded)
    return sasl::reject(entries.error().text);
  return directory_unavailable(entries.error().text + ", below " + search.base);
}

Checked<LdapSession::Entries> LdapSession::search_users(std::string filter, std::vector<std::string> attributes,
                                                        int entries_max) {
  return search({sasl::ldap_search_base(settings_, server_), settings_.search_scope, std::move(filter),
                 std::move(attributes), entries_max});
}

Checked<LdapSession::Entries> LdapSession::read(std::string dn, std::string filter,
                                                std::vector<std::string> attributes) {
  auto entries = within(settings_.read_timeout).search({std::move(dn), 0, std::move(filter), std::move(attributes), 1});
  if (entries) return std::move(*entries);
  const int code = entries.error().code;
  if (code == referral || code == no_such_object || code == invalid_dn_syntax) return Entries();
  return directory_unavailable(entries.error().text);
}

}  // namespace highwater::auth
