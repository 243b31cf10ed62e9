#include "common/program/daemon/supervisor.h"

#include <doctest/doctest.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

namespace highwater::program {
namespace {

// What systemd does: a socket that gets datagrams, without a file.
class Listener {
 public:
  Listener() : name_("@highwater-test-" + std::to_string(getpid())), socket_(socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    std::ranges::copy(name_, address.sun_path);
    address.sun_path[0] = '\0';
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name_.size());
    REQUIRE(bind(socket_, reinterpret_cast<const sockaddr*>(&address), length) == 0);
  }
  ~Listener() { close(socket_); }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  const std::string& name() const { return name_; }
  std::string heard() const {
    std::array<char, 256> bytes{};
    const ssize_t size = recv(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT);
    return size < 0 ? "nothing" : std::string(bytes.data(), static_cast<std::size_t>(size));
  }

 private:
  std::string name_;
  int socket_;
};

}  // namespace

TEST_CASE("a supervisor hears what it is told, and no child can speak to it") {
  const Listener listener;
  setenv("NOTIFY_SOCKET", listener.name().c_str(), 1);
  setenv("WATCHDOG_USEC", "60000000", 1);
  const Supervisor supervisor = Supervisor::from_environment();
  supervisor.tell_ready();
  CHECK(listener.heard() == "READY=1");
  for (int i = 0; i < 1000; ++i) supervisor.tell_alive();  // nobody reads: it does not wait
  CHECK(listener.heard() == "WATCHDOG=1");
  CHECK(supervisor.patience() == Duration::from_seconds(60));
  CHECK(getenv("NOTIFY_SOCKET") == nullptr);
  CHECK(getenv("WATCHDOG_USEC") == nullptr);
}

TEST_CASE("without a supervisor nobody is told") {
  unsetenv("NOTIFY_SOCKET");
  setenv("WATCHDOG_USEC", "60000000", 1);
  const Supervisor supervisor = Supervisor::from_environment();
  supervisor.tell_ready();
  CHECK(!supervisor.patience());
}

TEST_CASE("a watchdog that is meant for another process is not this one's") {
  const Listener listener;
  setenv("NOTIFY_SOCKET", listener.name().c_str(), 1);
  setenv("WATCHDOG_USEC", "60000000", 1);
  setenv("WATCHDOG_PID", "1", 1);
  CHECK(!Supervisor::from_environment().patience());
}

TEST_CASE("a socket that is not there, and a name that is too long, are no harm") {
  for (const std::string& name : {std::string("/nowhere/notify"), std::string(200, 'x')}) {
    setenv("NOTIFY_SOCKET", name.c_str(), 1);
    Supervisor::from_environment().tell_ready();
  }
}

}  // namespace highwater::program
