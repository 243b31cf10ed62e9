#include "common/io/linux/resolver.h"

#include <utility>

#include "common/io/linux/linux_network.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {
namespace {

void post_addresses(Inbox& inbox, Resolver::OnFound on_found, std::vector<SocketAddress> found) {
  inbox.post([on_found = std::move(on_found), found = std::move(found)] { on_found(found); });
}

}  // namespace

void set_resolver(LinuxReactor& reactor, std::shared_ptr<Resolver> resolver) {
  static_cast<LinuxNetwork&>(reactor.network()).set_resolver(std::move(resolver));
}

Resolver::~Resolver() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_) pthread_join(*thread_, nullptr);
}

void Resolver::look_up(Address address, Inbox& inbox, OnFound on_found) {
  std::unique_lock lock(mutex_);
  if (pthread_t thread{}; !thread_ && start_thread(thread, enter, this)) thread_ = thread;
  if (!thread_) {
    lock.unlock();
    return post_addresses(inbox, std::move(on_found), resolve(address, NameLookup::full));
  }
  lookups_.push_back({std::move(address), &inbox, std::move(on_found)});
  changed_.notify_one();
}

void Resolver::forget(const Inbox& inbox) {
  const std::lock_guard lock(mutex_);
  for (Lookup& lookup : lookups_)
    if (lookup.inbox == &inbox) lookup.inbox = nullptr;
}

void* Resolver::enter(void* self) {
  pthread_setname_np(pthread_self(), "hw-resolver");
  static_cast<Resolver*>(self)->run();
  return nullptr;
}

void Resolver::run() {
  for (std::unique_lock lock(mutex_);; lookups_.pop_front()) {
    changed_.wait(lock, [this] { return stopping_ || !lookups_.empty(); });
    if (stopping_) return;
    Lookup& lookup = lookups_.front();
    if (lookup.inbox == nullptr) continue;
    lock.unlock();
    std::vector<SocketAddress> found = resolve(lookup.address, NameLookup::full);
    lock.lock();
    if (lookup.inbox != nullptr) post_addresses(*lookup.inbox, std::move(lookup.on_found), std::move(found));
  }
}

}  // namespace highwater::io
