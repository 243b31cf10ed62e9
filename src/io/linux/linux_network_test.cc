#include "io/linux/linux_network.h"

#include <doctest/doctest.h>

#include "io/linux/descriptor.h"
#include "io/linux/test_support.h"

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

}  // namespace
}  // namespace highwater::io
