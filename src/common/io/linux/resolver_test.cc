#include "common/io/linux/resolver.h"

#include <doctest/doctest.h>

#include <map>

#include "common/foundation/base/mutex.h"
#include "common/io/linux/test_support.h"
#include "common/io/socket.h"

namespace highwater::io {
namespace {

// A lookup of a name without an entry blocks until it gets one.
class NameTable {
 public:
  void set(const std::string& host, NameAnswer answer) {
    const MutexLock lock(mutex_);
    answers_[host] = std::move(answer);
    changed_.notify_all();
  }
  void silence(const std::string& host) {
    const MutexLock lock(mutex_);
    answers_.erase(host);
  }
  NameAnswer ask(const std::string& host) {
    MutexLock lock(mutex_);
    while (!answers_.contains(host) && !is_released_) lock.wait(changed_);
    return answers_[host];
  }
  void release() {
    const MutexLock lock(mutex_);
    is_released_ = true;
    changed_.notify_all();
  }

 private:
  Mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, NameAnswer> answers_ HW_GUARDED_BY(mutex_);
  bool is_released_ HW_GUARDED_BY(mutex_) = false;
};

NameAnswer at(const char* address) { return resolve({address, 0}, NameLookup::numeric_only); }

struct NamedServers {
  std::shared_ptr<NameTable> table = std::make_shared<NameTable>();
  std::shared_ptr<Resolver> resolver = std::make_shared<Resolver>(
      Resolver::Options{.ask = [names = table](const std::string& host) { return names->ask(host); }});
  std::unique_ptr<LinuxReactor> reactor = make_reactor();
  std::unique_ptr<Listener> listener = reactor->network().listen({"127.0.0.1", 0}, {}).value();

  NamedServers() { set_resolver(*reactor, resolver); }
  ~NamedServers() { table->release(); }

  Task<void> dial(Address address, Duration timeout, bool& connected) const {
    const auto socket = co_await reactor->network().connect(std::move(address), timeout);
    connected = socket.has_value();
  }
  bool connects(const char* host, Duration timeout = patience * 2) const {
    bool connected = false;
    TaskGroup tasks(reactor->ready());
    tasks.spawn(dial({host, listener->local().port}, timeout, connected));
    finish(*reactor, tasks);
    return connected;
  }
};

TEST_CASE_FIXTURE(NamedServers, "a name does not wait for the lookup of another") {
  CHECK_FALSE(connects("silent", Duration::from_ms(1)));
  table->set("n1", at("127.0.0.1"));
  CHECK(connects("n1"));
}

TEST_CASE_FIXTURE(NamedServers, "the last address of a name serves while its name servers fail or are silent") {
  table->set("n1", at("127.0.0.1"));
  REQUIRE(connects("n1"));
  table->set("n1", std::nullopt);
  CHECK(connects("n1"));
  table->silence("n1");
  CHECK(connects("n1"));
}

TEST_CASE_FIXTURE(NamedServers, "an answer that comes too late for one connection serves the next") {
  CHECK_FALSE(connects("n1", Duration::from_ms(1)));
  table->set("n1", at("127.0.0.1"));
  REQUIRE(resolver->wait_for("n1").size() == 1);
  table->silence("n1");
  CHECK(connects("n1"));
}

TEST_CASE_FIXTURE(NamedServers, "connections follow a name that moves or is removed") {
  const auto becomes = [&](bool expected) {
    const Instant deadline = reactor->now() + patience;
    while (connects("n1") != expected) REQUIRE(reactor->now() < deadline);
  };
  table->set("n1", at("127.0.0.2"));
  CHECK_FALSE(connects("n1"));
  table->set("n1", at("127.0.0.1"));
  becomes(true);
  table->set("n1", Resolver::Addresses());
  becomes(false);
  CHECK(resolver->known("n1").addresses.empty());
}

TEST_CASE_FIXTURE(NamedServers, "the check of a server list does not wait for a silent name") {
  table->set("n1", at("127.0.0.1"));
  table->set("wrong", Resolver::Addresses());
  CHECK(resolver->unresolvable({"silent", "n1"}).empty());
  CHECK(resolver->unresolvable({"silent", "127.0.0.1"}).empty());
  CHECK(resolver->unresolvable({"wrong"}) == std::vector<std::string>{"wrong"});
}

TEST_CASE("slow lookups are reported once a minute") {
  std::vector<std::string> warnings;
  Resolver resolver({.warn = [&](const std::string& text) { warnings.push_back(text); },
                     .slow = {},
                     .ask = [](const std::string&) { return at("127.0.0.1"); }});
  resolver.wait_for("n1");
  resolver.wait_for("n2");
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].starts_with("Slow DNS lookup: \"n1\" took"));
}

}  // namespace
}  // namespace highwater::io
