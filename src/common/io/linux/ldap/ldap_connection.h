// A blocking connection to an LDAP server (RFC 4511), used by one thread. libldap encodes and decodes the messages. The
// bytes pass through a BlockingStream, so that our time limits and TLS settings apply, and those of ldap.conf do not.
// Referrals and aliases are not followed. A server may send 1 MiB for each search.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/io/linux/ldap/blocking_stream.h"

struct ldap;  // NOLINT(readability-identifier-naming)

namespace highwater::io {

// Must succeed before anything else here is used.
Result<void> load_ldap();

struct LdapError {
  int code = -1;  // the server's result code; negative without one
  std::string text;
};

struct LdapSearch {
  std::string base;
  int scope = 0;
  std::string filter;
  std::vector<std::string> attributes;
  int entries_max = 0;
};

struct LdapEntry {
  std::string dn;
  std::vector<std::vector<std::string>> values;  // for each of LdapSearch::attributes
  bool is_partial = false;                       // Active Directory has sent only a range of an attribute's values
};

class LdapConnection {
 public:
  template <class T>
  using Outcome = Result<T, LdapError>;

  // `cancelled` outlives the connection.
  explicit LdapConnection(const std::atomic<bool>& cancelled);
  ~LdapConnection();
  LdapConnection(const LdapConnection&) = delete;
  LdapConnection& operator=(const LdapConnection&) = delete;

  // For the following calls.
  void set_deadline(Instant deadline) { stream_.set_deadline(deadline); }
  // Must succeed before the other operations.
  Outcome<void> open(const Address& address);
  // The StartTLS operation; begin_tls() must follow.
  Outcome<void> request_tls();
  Outcome<void> begin_tls(const tls::Context& context, const std::string& host);
  // Refuses an empty DN or password, with which a bind would be anonymous.
  Outcome<void> bind(const std::string& dn, const std::string& password);
  // More than `entries_max` matches are no error.
  Outcome<std::vector<LdapEntry>> search(const LdapSearch& search);

 private:
  struct Transport;

  Outcome<void> outcome_of(const char* operation, int code) const;

  BlockingStream stream_;
  std::string stream_error_;  // libldap reports only that the server is down
  ldap* handle_ = nullptr;
};

}  // namespace highwater::io
