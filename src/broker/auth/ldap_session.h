// One connection to one LDAP server, with the time limits of the settings. Its calls block.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "common/io/linux/ldap/ldap_connection.h"
#include "common/machines/sasl/ldap.h"

namespace highwater::auth {

// The rejection is transient if the server gave no verdict.
template <class T>
using Checked = Result<T, sasl::Rejection>;

std::unexpected<sasl::Rejection> directory_unavailable(std::string reason);

class LdapSession {
 public:
  using Entries = std::vector<io::LdapEntry>;

  // The arguments outlive the session. No call lasts beyond `deadline` or a cancellation.
  LdapSession(const sasl::LdapSettings& settings, const sasl::LdapServer& server, Instant deadline,
              const std::atomic<bool>& cancelled)
      : settings_(settings), server_(server), deadline_(deadline), connection_(cancelled) {}

  const sasl::LdapSettings& settings() const { return settings_; }
  const sasl::LdapServer& server() const { return server_; }
  Instant deadline() const { return deadline_; }

  Checked<void> open(const io::tls::Context* tls);
  // Does nothing if the search is anonymous.
  Checked<void> bind_search_account();
  Result<void, io::LdapError> bind(const std::string& name, const std::string& password);
  // A search that exceeds a limit of the server is a lasting rejection: the next one may well succeed.
  Checked<Entries> search(const io::LdapSearch& search);
  Checked<Entries> search_users(std::string filter, std::vector<std::string> attributes, int entries_max);
  // One entry, or none if it does not match, does not exist or lies on another server.
  Checked<Entries> read(std::string dn, std::string filter, std::vector<std::string> attributes);

 private:
  io::LdapConnection& within(Duration timeout);
  Result<void, io::LdapError> connect(const io::tls::Context* tls);

  const sasl::LdapSettings& settings_;
  const sasl::LdapServer& server_;
  Instant deadline_;
  io::LdapConnection connection_;
};

}  // namespace highwater::auth
