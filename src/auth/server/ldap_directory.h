// Checks a password in an LDAP directory, on a new connection each time. It asks the server that responded last, and
// the others in turn if that one fails. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <utility>

#include "io/tls/context.h"
#include "machines/sasl/ldap.h"

namespace highwater::auth {

class LdapDirectory {
 public:
  // `tls` may be null if no server needs it.
  LdapDirectory(sasl::LdapSettings settings, io::tls::ContextHandle tls)
      : settings_(std::move(settings)), tls_(std::move(tls)) {}

  // Returns the user's name. Blocks, but not beyond `deadline` or a cancellation. The rejection is transient if no
  // server gave a verdict.
  Result<std::string, sasl::Rejection> check(const sasl::PlainCredentials& credentials, Instant deadline,
                                             const std::atomic<bool>& cancelled);

 private:
  const sasl::LdapSettings settings_;
  const io::tls::ContextHandle tls_;
  std::atomic<std::size_t> preferred_ = 0;  // an index of settings_.servers
};

std::unexpected<sasl::Rejection> directory_unavailable(std::string reason);

}  // namespace highwater::auth
