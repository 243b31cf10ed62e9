// Looks up host names for one reactor or for several. Each lookup has its own thread, so one name never waits for
// another. The last addresses of a name are kept for when its name servers are slow or fail (RFC 8767); the answer that
// it does not exist removes them. Thread-safe. Addresses have port 0.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"
#include "common/io/linux/addresses.h"

namespace highwater::io {

class Inbox;
class LinuxReactor;

class Resolver {
 public:
  using Addresses = std::vector<SocketAddress>;
  using OnFound = std::function<void(const Addresses&)>;

  static constexpr std::size_t threads_max = 128;   // further lookups wait for a thread
  static constexpr std::size_t names_max = 10'000;  // beyond it, those that are not being looked up are forgotten
  // Working name servers answer within this time, so a connection to a name that has moved goes to its new address.
  static constexpr Duration prompt_answer = Duration::from_ms(100);

  struct Options {
    std::function<void(const std::string&)> warn;  // of slow lookups, at most once a minute, on any thread
    Duration slow = Duration::from_seconds(1);
    std::function<NameAnswer(const std::string&)> ask;  // empty: the system's resolver
  };
  struct Known {
    Addresses addresses;
    Duration wait;  // how long a new answer is worth waiting for
  };

  explicit Resolver(Options options);
  // Does not wait for lookups in progress. `warn` is not called afterwards.
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  Known known(const std::string& host) const;
  // Starts a lookup unless one is in progress or the host is numeric.
  void refresh(const std::string& host);
  // Starts or joins a lookup, and posts `on_found` to the inbox when it ends.
  void look_up(const std::string& host, Inbox& inbox, OnFound on_found);
  // Nothing is posted there afterwards.
  void forget(const Inbox& inbox);

  // The known addresses. Blocks for a lookup only if there are none.
  Addresses wait_for(const std::string& host);
  // Blocks until all lookups have ended, or until shortly after one host has an address. Returns the hosts whose lookup
  // found none.
  std::vector<std::string> unresolvable(const std::vector<std::string>& hosts);

 private:
  class State;
  std::shared_ptr<State> state_;  // shared with the threads
};

// Replaces the reactor's own resolver. Call before its first connect() or listen().
void set_resolver(LinuxReactor& reactor, std::shared_ptr<Resolver> resolver);

}  // namespace highwater::io
