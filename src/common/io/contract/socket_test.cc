#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/io/contract/test_host.h"

namespace highwater::io::contract {
namespace {

std::unique_ptr<Listener> listen_on_loopback(TestHost& host, int backlog = 16) {
  auto listener = host.network().listen({"127.0.0.1", 0}, {backlog});
  REQUIRE(listener);
  return std::move(*listener);
}

struct SocketPair {
  explicit SocketPair(TestHost& host)
      : listener(listen_on_loopback(host)),
        client(host.value(host.network().connect(listener->local(), patience))),
        server(host.value(listener->accept())) {}

  std::unique_ptr<Listener> listener;
  std::unique_ptr<Socket> client;
  std::unique_ptr<Socket> server;
};

// Returns the number of bytes that the socket took without waiting.
std::size_t write_what_fits(Socket& socket, std::string_view text) {
  ByteView rest = as_bytes(text);
  while (!rest.empty()) {
    const ByteView pieces[] = {rest.first(rest.size() / 2), rest.subspan(rest.size() / 2)};
    const IoResult<std::size_t> sent = socket.try_write(pieces);
    REQUIRE(sent);
    if (*sent == 0) break;
    rest = rest.subspan(*sent);
  }
  return text.size() - rest.size();
}

// Shorter only at the end of the stream.
IoResult<std::string> read_up_to(TestHost& host, Socket& socket, std::size_t length) {
  Slice buffer = Slice::allocate(length);
  std::size_t filled = 0;
  while (filled < length) {
    const auto got = socket.try_read(buffer.writable().subspan(filled));
    if (!got) return std::unexpected(got.error());
    if (*got == 0uz) break;
    filled += got->value_or(0);
    if (got->has_value()) continue;
    if (const IoStatus ready = host.wait(socket.readable()); !ready) return std::unexpected(ready.error());
  }
  return std::string(as_text(buffer.view().first(filled)));
}

void check_transfer(TestHost& host, Socket& from, Socket& to, std::string_view text) {
  while (!text.empty()) {
    host.value(from.writable());
    const std::size_t sent = write_what_fits(from, text);
    REQUIRE((read_up_to(host, to, sent) == text.substr(0, sent)));
    text.remove_prefix(sent);
  }
  from.shutdown_write();
  CHECK((read_up_to(host, to, 1) == ""));
}

TEST_CASE("bytes go both ways and each direction ends by itself") {
  on_each_host([](TestHost& host) {
    for (const std::size_t size : {0uz, 1uz, 5'000'000uz}) {
      const SocketPair pair(host);
      CHECK(pair.client->peer() == pair.listener->local());
      CHECK(pair.server->peer() == pair.client->local());
      check_transfer(host, *pair.client, *pair.server, patterned_text(size));
      check_transfer(host, *pair.server, *pair.client, patterned_text(size));
    }
  });
}

TEST_CASE("a full socket becomes writable when its peer reads") {
  on_each_host([](TestHost& host) {
    const SocketPair pair(host);
    const std::string text(100'000, 'x');
    std::size_t total = 0;
    while (const std::size_t sent = write_what_fits(*pair.client, text)) total += sent;
    Future<IoStatus> writable = pair.client->writable();
    CHECK_FALSE(writable.is_ready());
    CHECK((read_up_to(host, *pair.server, total) == std::string(total, 'x')));
    CHECK(host.wait(std::move(writable)));
  });
}

TEST_CASE("a part of a file follows its head, and a truncated part is an error") {
  on_each_host([](TestHost& host) {
    const SocketPair pair(host);
    const std::string content = patterned_text(3'000'000);
    const auto file = host.create("f", content);
    // The simulator reports cached pages as absent at random.
    std::optional<FilePart> part;
    for (int i = 0; i < 10 && !part; ++i) part = file->cached_part(1'000, 2'500'000);
    if (!part) {
      MESSAGE("NOT RUN: this kernel does not tell what the page cache holds");
      return;
    }
    ByteView head[] = {as_bytes("head")};
    std::string received;
    for (FilePart rest = *part; rest.length > 0;) {
      host.value(pair.client->writable());
      const IoResult<std::size_t> sent = pair.client->try_send(head, rest);
      REQUIRE(sent);
      const std::size_t of_head = std::min(*sent, head[0].size());
      head[0] = head[0].subspan(of_head);
      rest.offset += *sent - of_head;
      rest.length -= *sent - of_head;
      received += read_up_to(host, *pair.server, *sent).value_or("");
    }
    CHECK((received == "head" + content.substr(1'000, 2'500'000)));
    host.value(file->truncate(0));
    CHECK_FALSE(SocketPair(host).client->try_send({}, *part));
  });
}

TEST_CASE("a listener is reached by name, and its port refuses once it is destroyed") {
  on_each_host([](TestHost& host) {
    auto listener = listen_on_loopback(host);
    const Address address = listener->local();
    CHECK(host.wait(host.network().connect({"localhost", address.port}, patience)));
    listener.reset();
    CHECK(host.error(host.network().connect(address, patience)) == IoError::refused);
  });
}

TEST_CASE("connecting to a full accept queue ends at the deadline") {
  on_each_host([](TestHost& host) {
    const auto listener = listen_on_loopback(host, 0);
    std::vector<IoResult<std::unique_ptr<Socket>>> attempts;
    do {
      attempts.push_back(host.wait(host.network().connect(listener->local(), Duration::from_ms(100))));
    } while (attempts.back() && attempts.size() < 16);
    REQUIRE_FALSE(attempts.back());
    CHECK(attempts.back().error() == IoError::timed_out);
  });
}

TEST_CASE("closing a socket or a listener ends its waits") {
  on_each_host([](TestHost& host) {
    const SocketPair pair(host);
    std::uint8_t byte[1];
    CHECK_FALSE(pair.client->try_read(byte).value().has_value());
    auto reading = pair.client->readable();
    auto accepting = pair.listener->accept();
    pair.client->close();
    pair.listener->close();
    CHECK(host.error(std::move(reading)) == IoError::closed);
    CHECK(host.error(std::move(accepting)) == IoError::closed);
    CHECK((pair.client->try_read(byte) == std::unexpected(IoError::closed)));
    CHECK((pair.client->try_write({}) == std::unexpected(IoError::closed)));
  });
}

TEST_CASE("a peer that closes with unread bytes resets the connection") {
  on_each_host([](TestHost& host) {
    SocketPair pair(host);
    write_what_fits(*pair.client, "unread");
    CHECK((read_up_to(host, *pair.server, 1) == "u"));
    host.value(pair.server->readable());
    pair.server.reset();
    CHECK((read_up_to(host, *pair.client, 1) == std::unexpected(IoError::reset)));
    const ByteView pieces[] = {as_bytes("more")};
    CHECK((pair.client->try_write(pieces) == std::unexpected(IoError::reset)));
  });
}

TEST_CASE("bytes that came before the end of the stream are read before it") {
  on_each_host([](TestHost& host) {
    SocketPair pair(host);
    write_what_fits(*pair.server, "last words");
    pair.server.reset();
    for (const std::string_view expected : {"last", " wor", "ds", ""}) {
      host.wait(host.reactor().sleep_until(host.reactor().now() + Duration::from_us(100)));
      CHECK((read_up_to(host, *pair.client, 4) == expected));
    }
  });
}

TEST_CASE("an abandoned wait leaves a socket or a listener usable") {
  on_each_host([](TestHost& host) {
    const SocketPair pair(host);
    std::uint8_t byte[1];
    REQUIRE(pair.client->try_read(byte));
    (void)pair.client->readable();
    check_transfer(host, *pair.server, *pair.client, "data");
    (void)pair.listener->accept();
    const auto next = host.value(host.network().connect(pair.listener->local(), patience));
    CHECK(host.value(pair.listener->accept())->peer() == next->local());
  });
}

TEST_CASE("a socket moves to another core with what arrived before and meanwhile") {
  on_each_host([](TestHost& host) {
    const SocketPair pair(host);
    write_what_fits(*pair.client, "before, ");
    pair.server->detach();
    write_what_fits(*pair.client, "meanwhile");
    pair.client->shutdown_write();
    host.use_core(1);
    REQUIRE(host.network().adopt(*pair.server));
    CHECK((read_up_to(host, *pair.server, 100) == "before, meanwhile"));
    CHECK(pair.server->peer() == pair.client->local());
    write_what_fits(*pair.server, "answer");
    host.use_core(0);
    CHECK((read_up_to(host, *pair.client, 6) == "answer"));
  });
}

}  // namespace
}  // namespace highwater::io::contract
