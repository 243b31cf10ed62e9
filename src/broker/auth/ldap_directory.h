// The servers of an LDAP directory. Each job gets a new connection to the server that responded last, and to the others
// in turn if that one fails. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "broker/auth/ldap_session.h"
#include "common/foundation/base/log.h"
#include "common/io/linux/clock.h"
#include "common/io/tls/context.h"

namespace highwater::auth {

class LdapDirectory {
 public:
  // From the LDAP keys of a listener. Reads the TLS stores, which blocks. It does not contact the directory.
  static Result<std::shared_ptr<LdapDirectory>> create(const Properties& values, const Logger& log);
  // `tls` may be null if no server needs it.
  LdapDirectory(sasl::LdapSettings settings, io::tls::ContextHandle tls)
      : settings_(std::move(settings)), tls_(std::move(tls)) {}

  const sasl::LdapSettings& settings() const { return settings_; }
  // Calls `job(LdapSession&)`, which returns a Checked<void>. Blocks, but not beyond `deadline` or a cancellation. The
  // rejection is transient if no server gave a verdict.
  template <class Job>
  Checked<void> run(const Job& job, Instant deadline, const std::atomic<bool>& cancelled) {
    const std::size_t first = preferred_;
    std::string reasons;
    for (std::size_t i = 0; i < settings_.servers.size() && io::read_monotonic() < deadline && !cancelled; ++i) {
      const std::size_t index = (first + i) % settings_.servers.size();
      LdapSession session(settings_, settings_.servers[index], deadline, cancelled);
      Checked<void> done = session.open(tls_.get());
      if (done) done = job(session);
      if (done || !done.error().is_transient) {
        preferred_ = index;
        return done;
      }
      pass_over(index, done.error(), reasons);
    }
    return directory_unavailable("the LDAP directory is unavailable: " +
                                 (reasons.empty() ? "earlier logins are still waiting for its response" : reasons));
  }

 private:
  void pass_over(std::size_t index, const sasl::Rejection& why, std::string& reasons);

  const sasl::LdapSettings settings_;
  const io::tls::ContextHandle tls_;
  std::atomic<std::size_t> preferred_ = 0;  // an index of settings_.servers
};

}  // namespace highwater::auth
