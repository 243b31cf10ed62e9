#include "common/io/tls/tls_socket.h"

#include <doctest/doctest.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/io/linux/sent_file.h"
#include "common/io/linux/test_support.h"
#include "common/io/tls/certificate_authority.h"
#include "common/io/tls/stores.h"

namespace highwater::io::tls {
namespace {

constexpr WallTime year_2100{4'102'444'800'000};

// Both ends of a loopback connection with small kernel buffers.
struct TlsPair {
  std::unique_ptr<LinuxReactor> reactor = make_reactor();
  HandshakeQueue queue{*reactor};
  PemIdentity authority = create_authority({"ca", {}, {}, year_2100}).value();
  Properties server_config = identity(authority, {"node", {"*.example.test", "127.0.0.1", "::1"}, {}, year_2100});
  Properties client_config = identity(authority, {"alice", {}, {}, year_2100});
  std::vector<Properties> further_client_keys;  // they follow that of client_config in its store
  std::unique_ptr<TlsSocket> server, client;
  Socket* client_transport = nullptr;
  std::string server_error, client_error;
  TaskGroup tasks{reactor->ready()};

  Properties identity(const PemIdentity& issuer, const CertificateRequest& request) const {
    const PemIdentity own = issue_certificate(issuer, request).value();
    return {{"ssl.keystore.key", own.key},
            {"ssl.keystore.certificate.chain", own.certificate},
            {"ssl.truststore.certificates", authority.certificate},
            {"ssl.client.auth", "required"}};
  }
  ContextHandle client_context() const {
    Store store = load_stores(Settings(client_config)).value();
    for (const Properties& config : further_client_keys)
      store.keys.push_back(std::move(load_stores(Settings(config)).value().keys.front()));
    return Context::create(Role::client, Settings(client_config), store).value();
  }
  Task<void> open(std::string host) {
    const auto listener = reactor->network().listen({"127.0.0.1", 0}, {4, 64 << 10, -1}).value();
    auto outgoing = co_await reactor->network().connect(listener->local(), patience);
    auto incoming = co_await listener->accept();
    client_transport = outgoing->get();
    client = std::make_unique<TlsSocket>(*reactor, std::move(*outgoing), *client_context(), host);
    server = std::make_unique<TlsSocket>(*reactor, std::move(*incoming),
                                         *Context::load(Role::server, Settings(server_config)).value());
  }
  Task<void> shake(TlsSocket& socket, std::string& error, Duration timeout = patience) {
    const HandshakeResult result = co_await socket.handshake(queue, reactor->now() + timeout);
    error = result ? "" : result.error().text;
    if (!result) socket.close();
  }
  void run(Task<void> task) {
    tasks.spawn(std::move(task));
    finish(*reactor, tasks);
  }
  bool connect(const std::string& host = "127.0.0.1") {
    run(open(host));
    tasks.spawn(shake(*server, server_error));
    run(shake(*client, client_error));
    return server_error.empty() && client_error.empty();
  }
};

std::size_t any_size(Random& random) { return 1 + random.next() % (std::size_t{1} << random.next() % 20); }

// Offers the bytes in a new shape on every call, partly from `file`, and closes as soon as all are counted as sent.
Task<void> send_and_close(Socket& socket, ByteView bytes, std::shared_ptr<const FileHandle> file, Random random) {
  for (std::size_t sent = 0; sent < bytes.size();) {
    std::vector<ByteView> head(random.next() % 5);
    std::size_t at = sent;
    for (ByteView& piece : head) {
      piece = bytes.subspan(at, std::min(any_size(random) - 1, bytes.size() - at));
      at += piece.size();
    }
    const FilePart part{file, at, std::min(any_size(random), bytes.size() - at)};
    const std::size_t count = (random.next() % 2 == 0 ? socket.try_write(head) : socket.try_send(head, part)).value();
    sent += count;
    if (count > 0) continue;
    const IoStatus writable = co_await socket.writable();
    CHECK(writable);
  }
  socket.close();
}

Task<void> receive_to_end(Socket& socket, std::string& received, Random random) {
  for (;;) {
    const IoStatus readable = co_await socket.readable();
    Slice buffer = Slice::allocate(any_size(random));
    const auto count = socket.try_read(buffer.writable());
    if (!readable || !count || *count == std::size_t{0}) co_return;
    received += as_text(buffer.view().first(count->value_or(0)));
  }
}

void write_text(Socket& socket, std::string_view text) {
  const ByteView piece = as_bytes(text);
  REQUIRE(socket.try_write({&piece, 1}) == text.size());
}

}  // namespace

TEST_CASE_FIXTURE(TlsPair, "a handshake that has begun goes before the new ones") {
  const ContextHandle context = client_context();
  std::vector<Future<Done>> fresh;
  for (int i = 0; i < 200; ++i)
    fresh.push_back(queue.advance(std::make_shared<Session>(*context, std::nullopt), HandshakeQueue::Turn::first));
  const auto overtake = [](HandshakeQueue& steps, std::shared_ptr<Session> session) -> Task<void> {
    co_await steps.advance(std::move(session), HandshakeQueue::Turn::later);
    CHECK(steps.waiting_first_steps() > 180);
  };
  run(overtake(queue, std::make_shared<Session>(*context, std::nullopt)));
}

TEST_CASE_FIXTURE(TlsPair, "a client that has left gets no signature") {
  run(open("127.0.0.1"));
  Session hello(*client_context(), std::nullopt);
  hello.advance_handshake();
  write_text(*client_transport, as_text(hello.output()));
  client_transport->shutdown_write();
  run(shake(*server, server_error));
  CHECK(server_error == "the connection was closed during the handshake");
  const auto expect_end = [](Socket& socket) -> Task<void> {
    std::string received;
    co_await receive_to_end(socket, received, Random(1));
    CHECK(received.empty());
  };
  run(expect_end(*client_transport));
}

TEST_CASE_FIXTURE(TlsPair, "memory and file ranges arrive intact however they are cut") {
  Random random(7);
  std::string data(3 << 20, '\0');
  for (char& byte : data) byte = static_cast<char>(random.next());
  const TemporaryFolder folder;
  REQUIRE(paths::replace_file(folder / "data", Slice::copy_of(as_bytes(data))));
  const auto file = std::make_shared<SentFile>(paths::open(folder / "data", OpenMode::read).value());
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    client_config["ssl.enabled.protocols"] = seed % 2 == 0 ? "TLSv1.2" : "TLSv1.3";
    REQUIRE(connect());
    std::string received;
    tasks.spawn(send_and_close(*server, as_bytes(data), file, Random(seed)));
    run(receive_to_end(*client, received, Random(~seed)));
    CHECK_MESSAGE((received == data), seed);
  }
  REQUIRE(connect());
  CHECK_FALSE(server->try_send({}, {file, data.size(), 1}));
}

TEST_CASE_FIXTURE(TlsPair, "many tiny records are read over several turns") {
  REQUIRE(connect());
  for (int i = 0; i < 1000; ++i) write_text(*client, "x");
  client->shutdown_write();
  Slice buffer = Slice::allocate(4096);
  std::string received(server->try_read(buffer.writable()).value().value_or(0), 'x');
  CHECK(received.size() < 1000);
  CHECK_FALSE(server->readable().is_ready());
  run(receive_to_end(*server, received, Random(1)));
  CHECK(received == std::string(1000, 'x'));
}

TEST_CASE_FIXTURE(TlsPair, "a corrupt record ends the stream") {
  REQUIRE(connect());
  write_text(*client, "good");
  write_text(*client_transport, std::string("\x17\x03\x03\x00\x20", 5) + std::string(32, 'x'));
  std::string received;
  run(receive_to_end(*server, received, Random(1)));
  CHECK(received == "good");
  CHECK(server->error().contains("bad record mac"));
}

TEST_CASE_FIXTURE(TlsPair, "a closed socket has freed its TLS state, and still names its peer") {
  REQUIRE(connect());
  int freed = 0;
  const auto count = [](void*, void*, CRYPTO_EX_DATA*, int, auto, void* counter) { ++*static_cast<int*>(counter); };
  const int index = CRYPTO_get_ex_new_index(CRYPTO_EX_INDEX_SSL, 0, &freed, nullptr, nullptr, count);
  server->close();
  CRYPTO_free_ex_index(CRYPTO_EX_INDEX_SSL, index);
  CHECK(freed == 1);
  server->close();
  server->shutdown_write();
  CHECK_FALSE(server->try_read({}));
  CHECK_FALSE(server->try_write({}));
  CHECK(server->peer_subject() == "CN=alice");
}

TEST_CASE_FIXTURE(TlsPair, "the client checks the host name unless that is turned off") {
  for (const char* host : {"127.0.0.1", "::1", "a.example.test", "A.example.test."}) CHECK(connect(host));
  for (const char* host : {"", ".example.test", "127.0.0.2", "node", "a.b.example.test"}) CHECK_FALSE(connect(host));
  CHECK(client_error == "the certificate of CN=node is not valid for the host a.b.example.test");
  client_config["ssl.endpoint.identification.algorithm"] = "";
  CHECK(connect("other"));
  client_config.erase("ssl.truststore.certificates");
  CHECK_FALSE(connect("other"));
}

TEST_CASE_FIXTURE(TlsPair, "the server accepts only valid client certificates") {
  REQUIRE(connect());
  CHECK(server->peer_subject() == "CN=alice");
  for (const std::string mode : {"required", "requested", "none"}) {
    server_config["ssl.client.auth"] = mode;
    client_config = {{"ssl.truststore.certificates", authority.certificate}};
    CHECK(connect() == (mode != "required"));
    client_config = identity(authority, {"alice", {}, {}, {1000}});
    CHECK(connect() == (mode == "none"));
    CHECK(server_error.contains("has expired") == (mode != "none"));
    client_config = identity(create_authority({"ca", {}, {}, year_2100}).value(), {"alice", {}, {}, year_2100});
    CHECK(connect() == (mode == "none"));
    CHECK_FALSE(server->peer_subject());
  }
}

TEST_CASE_FIXTURE(TlsPair, "a client presents the key whose authority the server names") {
  const PemIdentity other = create_authority({"other", {}, {}, year_2100}).value();
  const Properties trusted = std::exchange(client_config, identity(other, {"stranger", {}, {}, year_2100}));
  for (const char* version : {"TLSv1.2", "TLSv1.3"}) {
    client_config["ssl.enabled.protocols"] = version;
    further_client_keys = {identity(other, {"second stranger", {}, {}, year_2100})};
    CHECK_FALSE(connect());
    further_client_keys.push_back(trusted);
    CHECK_MESSAGE(connect(), server_error);
  }
}

TEST_CASE_FIXTURE(TlsPair, "only configured versions and cipher suites are negotiated") {
  server_config["ssl.cipher.suites"] = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
  CHECK(connect());
  client_config["ssl.cipher.suites"] = "TLS_AES_256_GCM_SHA384, TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
  CHECK_FALSE(connect());
  server_config.erase("ssl.cipher.suites");
  server_config["ssl.enabled.protocols"] = "TLSv1.3";
  CHECK(connect());
  client_config["ssl.protocol"] = "TLSv1.2";
  CHECK_FALSE(connect());
}

TEST_CASE_FIXTURE(TlsPair, "a stalled handshake ends at its deadline") {
  run(open("127.0.0.1"));
  write_text(*client_transport, "\x16\x03\x01");
  run(shake(*server, server_error, Duration::from_ms(10)));
  CHECK(server_error == "the handshake timed out");
}

}  // namespace highwater::io::tls
