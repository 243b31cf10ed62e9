#include "common/io/linux/resolver.h"

#include <fmt/format.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "common/foundation/base/mutex.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/inbox.h"
#include "common/io/linux/linux_network.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {
namespace {

constexpr Duration slow_warning_interval = Duration::from_seconds(60);
constexpr std::chrono::milliseconds other_hosts_wait{500};

Resolver::Addresses numeric_addresses(const std::string& host) { return resolve({host, 0}, NameLookup::numeric_only); }

// getaddrinfo() reports only what the last source in nsswitch.conf says. With any source behind `dns`, such as
// `myhostname`, failed name servers therefore look like a name that does not exist.
bool name_servers_deny(const std::string& host) {
  std::array<unsigned char, NS_PACKETSZ> response{};
  for (const int type : {ns_t_a, ns_t_aaaa}) {
    if (res_search(host.c_str(), ns_c_in, type, response.data(), response.size()) >= 0) return false;
    if (h_errno != NO_DATA) return h_errno == HOST_NOT_FOUND;
  }
  return true;
}

}  // namespace

class Resolver::State : public std::enable_shared_from_this<State> {
 public:
  struct Waiter {
    Inbox* inbox;
    OnFound on_found;
  };

  explicit State(Options options) : ask_(std::move(options.ask)), slow_(options.slow), warn_(std::move(options.warn)) {}

  void close() {
    const MutexLock lock(mutex_);
    warn_ = nullptr;
    queue_.clear();
  }

  Known known(const std::string& host) {
    const MutexLock lock(mutex_);
    const auto found = names_.find(host);
    if (found == names_.end()) return {};
    const Name& name = found->second;
    const Duration waited = name.asked_at ? read_monotonic() - *name.asked_at : Duration{};
    return {name.addresses, name.was_slow || waited > prompt_answer ? Duration{} : prompt_answer};
  }

  void start(const std::string& host, std::optional<Waiter> waiter) {
    MutexLock lock(mutex_);
    if (names_.size() >= names_max) std::erase_if(names_, [](const auto& each) { return !each.second.asked_at; });
    Name& name = names_[host];
    if (waiter) name.waiters.push_back(std::move(*waiter));
    if (name.asked_at) return;
    name.asked_at = read_monotonic();
    queue_.push_back(host);
    if (threads_ == threads_max) return;
    ++threads_;
    lock.unlock();
    auto* const self = new std::shared_ptr<State>(shared_from_this());
    if (pthread_t thread{}; start_thread(thread, enter, self)) {
      pthread_detach(thread);
    } else {
      delete self;
      run();  // the system has no thread left
    }
  }

  void forget(const Inbox& inbox) {
    const MutexLock lock(mutex_);
    for (auto& [host, name] : names_)
      std::erase_if(name.waiters, [&](const Waiter& waiter) { return waiter.inbox == &inbox; });
  }

  std::vector<std::string> wait_for_any(const std::vector<std::string>& hosts, bool has_address) {
    MutexLock lock(mutex_);
    for (std::optional<std::chrono::steady_clock::time_point> deadline;;) {
      std::vector<std::string> failed;
      bool is_pending = false;
      for (const std::string& host : hosts) {
        const Name& name = names_[host];
        has_address |= !name.addresses.empty();
        is_pending |= name.asked_at.has_value();
        if (!name.asked_at && name.addresses.empty()) failed.push_back(host);
      }
      if (!is_pending) return failed;
      if (has_address && !deadline) deadline = std::chrono::steady_clock::now() + other_hosts_wait;
      if (!deadline) lock.wait(ended_);
      if (deadline && !lock.wait_until(ended_, *deadline)) return failed;
    }
  }

 private:
  struct Name {
    Addresses addresses;
    std::optional<Instant> asked_at;  // of the lookup in progress
    bool was_slow = false;
    std::vector<Waiter> waiters;
  };

  static void* enter(void* self) {
    pthread_setname_np(pthread_self(), "hw-resolver");
    const std::unique_ptr<std::shared_ptr<State>> state(static_cast<std::shared_ptr<State>*>(self));
    (*state)->run();
    return nullptr;
  }

  void run() {
    while (const std::optional<std::string> host = take_next()) finish(*host, ask_ ? ask_(*host) : ask_system(*host));
  }

  NameAnswer ask_system(const std::string& host) {
    NameAnswer answer = ask_for_addresses({host, 0}, NameLookup::full);
    const bool would_erase = answer && answer->empty() && !known(host).addresses.empty();
    if (would_erase && !name_servers_deny(host)) answer.reset();
    return answer;
  }

  std::optional<std::string> take_next() {
    const MutexLock lock(mutex_);
    if (queue_.empty()) {
      --threads_;
      return std::nullopt;
    }
    std::string host = std::move(queue_.front());
    queue_.pop_front();
    return host;
  }

  void finish(const std::string& host, const NameAnswer& answer) {
    const MutexLock lock(mutex_);
    Name& name = names_[host];
    const Instant now = read_monotonic();
    const Duration took = now - *std::exchange(name.asked_at, std::nullopt);
    name.was_slow = took >= slow_;
    if (answer) name.addresses = *answer;
    if (name.was_slow && warn_ && now >= next_warning_) {
      next_warning_ = now + slow_warning_interval;
      warn_(fmt::format("Slow DNS lookup: {:?} {} {} ms. Check the name servers in /etc/resolv.conf", host,
                        answer && !answer->empty() ? "took" : "failed after", took.ms()));
    }
    for (Waiter& waiter : std::exchange(name.waiters, {}))
      waiter.inbox->post([on_found = std::move(waiter.on_found), found = name.addresses] { on_found(found); });
    ended_.notify_all();
  }

  const std::function<NameAnswer(const std::string&)> ask_;
  const Duration slow_;
  Mutex mutex_;
  std::condition_variable ended_;
  std::function<void(const std::string&)> warn_ HW_GUARDED_BY(mutex_);
  std::map<std::string, Name> names_ HW_GUARDED_BY(mutex_);
  std::deque<std::string> queue_ HW_GUARDED_BY(mutex_);
  std::size_t threads_ HW_GUARDED_BY(mutex_) = 0;
  Instant next_warning_ HW_GUARDED_BY(mutex_);
};

Resolver::Resolver(Options options) : state_(std::make_shared<State>(std::move(options))) {}

Resolver::~Resolver() { state_->close(); }

Resolver::Known Resolver::known(const std::string& host) const { return state_->known(host); }

void Resolver::refresh(const std::string& host) {
  if (numeric_addresses(host).empty()) state_->start(host, std::nullopt);
}

void Resolver::look_up(const std::string& host, Inbox& inbox, OnFound on_found) {
  state_->start(host, State::Waiter{&inbox, std::move(on_found)});
}

void Resolver::forget(const Inbox& inbox) { state_->forget(inbox); }

Resolver::Addresses Resolver::wait_for(const std::string& host) {
  if (Addresses numeric = numeric_addresses(host); !numeric.empty()) return numeric;
  if (known(host).addresses.empty()) unresolvable({host});
  return known(host).addresses;
}

std::vector<std::string> Resolver::unresolvable(const std::vector<std::string>& hosts) {
  std::vector<std::string> names = hosts;
  std::erase_if(names, [](const std::string& host) { return !numeric_addresses(host).empty(); });
  for (const std::string& name : names) state_->start(name, std::nullopt);
  return state_->wait_for_any(names, names.size() < hosts.size());
}

void set_resolver(LinuxReactor& reactor, std::shared_ptr<Resolver> resolver) {
  static_cast<LinuxNetwork&>(reactor.network()).set_resolver(std::move(resolver));
}

}  // namespace highwater::io
