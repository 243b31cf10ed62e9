#include "common/io/linux/linux_network.h"

#include <doctest/doctest.h>

#include "common/io/linux/descriptor.h"
#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

// A loopback port that refuses connections until listen() is called.
struct BoundPort {
  Descriptor fd{::socket(AF_INET, SOCK_STREAM, 0)};
  SocketAddress address = resolve({"127.0.0.1", 0}, NameLookup::numeric_only).front();

  BoundPort() {
    REQUIRE(::bind(fd.get(), address.get(), address.length) == 0);
    set_port(address, local_address(fd.get()).port);
  }
};

Task<void> store_connection(Task<LinuxNetwork::Connected> attempt, LinuxNetwork::Connected& result) {
  result = co_await std::move(attempt);
}

TEST_CASE("a silent address does not hide the other addresses of a name") {
  const auto reactor = make_reactor();
  const auto connect_to = [&](LinuxNetwork::Candidates candidates, Duration timeout) {
    LinuxNetwork::Connected result;
    TaskGroup tasks(reactor->ready());
    auto& network = static_cast<LinuxNetwork&>(reactor->network());
    tasks.spawn(store_connection(network.connect_any(std::move(candidates), reactor->now() + timeout), result));
    finish(*reactor, tasks);
    return result;
  };
  const BoundPort silent, refusing, serving;
  REQUIRE(::listen(serving.fd.get(), 8) == 0);
  // The kernel drops further handshakes once the accept queue is full.
  REQUIRE(::listen(silent.fd.get(), 0) == 0);
  std::vector<LinuxNetwork::Connected> queued;
  do {
    queued.push_back(connect_to({silent.address}, Duration::from_ms(200)));
  } while (queued.back().has_value() && queued.size() < 16);
  REQUIRE_FALSE(queued.back().has_value());
  CHECK(queued.back().error() == IoError::timed_out);

  const auto connected = connect_to({silent.address, refusing.address, serving.address}, patience * 2);
  REQUIRE(connected.has_value());
  CHECK((*connected)->peer().port == to_address(serving.address).port);
  CHECK_FALSE(connect_to({refusing.address, refusing.address}, patience * 2).has_value());
}

Task<void> store_dialled(Network& network, Address address, Duration timeout, LinuxNetwork::Connected& result) {
  result = co_await network.connect(std::move(address), timeout);
}

LinuxNetwork::Connected dial_port(LinuxReactor& reactor, const BoundPort& port, Duration timeout) {
  LinuxNetwork::Connected result;
  TaskGroup tasks(reactor.ready());
  tasks.spawn(store_dialled(reactor.network(), to_address(port.address), timeout, result));
  finish(reactor, tasks);
  return result;
}

// A Socket does not show its descriptor, so it is looked up by its port.
int receive_buffer_of(const Socket& socket) {
  for (int fd = 0; fd < 1024; ++fd) {
    int bytes = 0;
    socklen_t length = sizeof bytes;
    if (::getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, &length) == 0 && local_address(fd) == socket.local())
      return bytes;
  }
  return -1;
}

TEST_CASE("an outgoing connection gets the configured receive buffer") {
  const auto reactor = make_reactor();
  set_dial_options(*reactor, {.receive_buffer_bytes = 20'000, .timeouts = std::nullopt});
  const BoundPort serving;
  REQUIRE(::listen(serving.fd.get(), 8) == 0);
  const auto connected = dial_port(*reactor, serving, patience);
  REQUIRE(connected.has_value());
  CHECK(receive_buffer_of(**connected) == 40'000);  // Linux doubles it for its own bookkeeping
}

TEST_CASE("the configured timeout of a connection replaces that of the caller, and doubles") {
  const auto reactor = make_reactor();
  set_dial_options(*reactor, {.timeouts = DialOptions::Timeouts{Duration::from_ms(100), Duration::from_ms(200)}});
  const BoundPort silent;
  REQUIRE(::listen(silent.fd.get(), 0) == 0);
  std::vector<LinuxNetwork::Connected> queued;
  do {
    queued.push_back(dial_port(*reactor, silent, patience * 2));
  } while (queued.back().has_value() && queued.size() < 16);
  const Instant begun = reactor->now();
  CHECK_FALSE(dial_port(*reactor, silent, patience * 2).has_value());
  CHECK((reactor->now() - begun).ms() >= 200);
}

TEST_CASE("the timeout of an address doubles up to its limit until a connection succeeds") {
  const DialOptions::Timeouts limits{Duration::from_ms(100), Duration::from_ms(500)};
  const Address slow{"slow", 1};
  DialBackoff backoff;
  for (const std::int64_t ms : {100, 200, 400, 500, 500}) {
    CHECK(backoff.timeout(slow, limits).ms() == ms);
    backoff.on_timeout(slow);
  }
  CHECK(backoff.timeout({"slow", 2}, limits).ms() == 100);
  backoff.on_connected(slow);
  CHECK(backoff.timeout(slow, limits).ms() == 100);
}

}  // namespace
}  // namespace highwater::io
