#include "common/io/linux/linux_socket.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <string>

#include "common/io/linux/addresses.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/test_support.h"
#include "common/io/task.h"

namespace highwater::io {
namespace {

const Address anywhere{"127.0.0.1", 0};

Task<std::unique_ptr<Socket>> dial(Reactor& reactor, Address address) {
  Future<IoResult<std::unique_ptr<Socket>>> connecting = reactor.network().connect(address, patience);
  IoResult<std::unique_ptr<Socket>> socket = co_await std::move(connecting);
  REQUIRE(socket);
  co_return std::move(*socket);
}

Task<std::unique_ptr<Socket>> take(Listener& listener) {
  IoResult<std::unique_ptr<Socket>> socket = co_await listener.accept();
  REQUIRE(socket);
  co_return std::move(*socket);
}

Task<void> meet(Reactor& reactor, Listener& listener, Address at) {
  const auto client = co_await dial(reactor, at);
  const auto server = co_await take(listener);
  CHECK(server->local().host == at.host);
}

Task<void> fill_send_buffer(Listener& listener) {
  const auto socket = co_await take(listener);
  auto& buffer = dynamic_cast<SendBuffer&>(*socket);
  CHECK(buffer.queued_bytes() == 0);
  buffer.limit_unsent(16 << 10);
  const std::string bytes(16 << 10, 'x');
  const ByteView piece = as_bytes(bytes);
  while (socket->try_write({&piece, 1}).value_or(0) != 0) continue;
  CHECK(buffer.queued_bytes() > 0);
  CHECK(buffer.queued_bytes() < 256 << 10);  // megabytes without the limit
  buffer.discard_on_close();
}

std::unique_ptr<Listener> listen(Reactor& reactor) { return std::move(*reactor.network().listen(anywhere, {16})); }

}  // namespace

// Whether this machine has `localhost` in both versions depends on its hosts file.
TEST_CASE("a name is listened on at all of its addresses, version 4 first") {
  const auto reactor = make_reactor();
  const auto listener = std::move(*reactor->network().listen({"localhost", 0}, {16}));
  const auto found = resolve({"localhost", listener->local().port}, NameLookup::full);
  const bool has_v4 = std::ranges::any_of(found, [](const SocketAddress& one) { return one.family() == AF_INET; });
  CHECK((listener->local().host == "127.0.0.1") == has_v4);
  TaskGroup tasks(reactor->ready());
  for (const SocketAddress& one : found) {
    tasks.spawn(meet(*reactor, *listener, to_address(one)));
    finish(*reactor, tasks);
  }
}

TEST_CASE("the kernel asks whether a silent peer is still there") {
  const auto reactor = make_reactor();
  const auto listener = listen(*reactor);
  const int client = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const SocketAddress to = resolve(listener->local(), NameLookup::numeric_only).front();
  REQUIRE(::connect(client, to.get(), to.length) == 0);
  Descriptor accepted(::dup(client));
  Poller poller;
  const auto socket = LinuxSocket::adopt(std::move(accepted), poller, reactor->ready());
  int on = 0;
  socklen_t length = sizeof on;
  REQUIRE(::getsockopt(client, SOL_SOCKET, SO_KEEPALIVE, &on, &length) == 0);
  CHECK(on == 1);
  ::close(client);
}

TEST_CASE("a limit on unsent bytes bounds what the kernel keeps for a peer that does not read") {
  const auto reactor = make_reactor();
  const auto listener = listen(*reactor);
  const Descriptor client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const SocketAddress to = resolve(listener->local(), NameLookup::numeric_only).front();
  REQUIRE(::connect(client.get(), to.get(), to.length) == 0);
  TaskGroup tasks(reactor->ready());
  tasks.spawn(fill_send_buffer(*listener));
  finish(*reactor, tasks);

  std::string received(1 << 20, '\0');
  ssize_t count = 1;
  while (count > 0) count = ::recv(client.get(), received.data(), received.size(), 0);
  CHECK(count < 0);  // a reset
}

TEST_CASE("a port in use is told, also by one who would share") {
  const auto reactor = make_reactor();
  const auto listener = listen(*reactor);
  const auto second_listener = reactor->network().listen(listener->local(), {16});
  REQUIRE_FALSE(second_listener);
  CHECK(second_listener.error() == IoError::address_in_use);

  LinuxOptions options;
  options.port_sharing = PortSharing::first;
  const auto first = make_reactor(options);
  options.port_sharing = PortSharing::further;
  const auto further = make_reactor(options);
  const auto shared = first->network().listen(anywhere, {16});
  REQUIRE(shared);
  CHECK(further->network().listen((*shared)->local(), {16}));
  CHECK(first->network().listen((*shared)->local(), {16}).error() == IoError::address_in_use);
}

}  // namespace highwater::io
