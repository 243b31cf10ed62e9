// Looks up host names on a thread of its own, for one reactor or for several. The thread starts with the first lookup;
// if the system has none left, the caller does the lookup. Thread-safe. The callers bound the number of lookups.
#pragma once

#include <pthread.h>

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "common/io/linux/addresses.h"
#include "common/io/linux/inbox.h"

namespace highwater::io {

class LinuxReactor;

class Resolver {
 public:
  using OnFound = std::function<void(const std::vector<SocketAddress>&)>;

  Resolver() = default;
  // Waits for the lookup in progress.
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Posts `on_found` to the inbox.
  void look_up(Address address, Inbox& inbox, OnFound on_found);
  // Nothing is posted there afterwards.
  void forget(const Inbox& inbox);

 private:
  struct Lookup {
    Address address;
    Inbox* inbox;  // null: forgotten
    OnFound on_found;
  };

  static void* enter(void* self);
  void run();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Lookup> lookups_;  // the first one may be in progress
  std::optional<pthread_t> thread_;
  bool stopping_ = false;
};

// Replaces the reactor's own resolver. Call before its first connect().
void set_resolver(LinuxReactor& reactor, std::shared_ptr<Resolver> resolver);

}  // namespace highwater::io
