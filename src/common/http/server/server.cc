#include "common/http/server/server.h"

#include <fmt/core.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <deque>
#include <latch>
#include <map>
#include <optional>

#include "common/foundation/base/reader_share.h"
#include "common/http/server/connection.h"
#include "common/http/server/other_protocol.h"
#include "common/http/url.h"
#include "common/io/address_text.h"

namespace highwater::http {
namespace {

constexpr Duration accept_retry = Duration::from_ms(50);
constexpr Duration drain_poll = Duration::from_ms(5);
constexpr std::size_t accepts_per_turn = 64;
// Connections beyond the limit that get a 503. Further ones are closed at once.
constexpr std::size_t refused_connections_max = 64;
constexpr std::int64_t bytes_per_spare_connection = 4 << 20;  // of the memory limit

int select_protocol(SSL*, const unsigned char** selected, unsigned char* selected_size, const unsigned char* offered,
                    unsigned offered_size, void*) {
  const ByteView supported = as_bytes("\2h2\10http/1.1");
  const int result = SSL_select_next_proto(const_cast<unsigned char**>(selected), selected_size, supported.data(),
                                           static_cast<unsigned>(supported.size()), offered, offered_size);
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

struct BoundListener {
  std::unique_ptr<io::Listener> socket;
  std::shared_ptr<io::tls::ContextSource> tls;
  ListenerScope scope;
  SessionFactory other_protocol;  // empty for HTTP
};

// The listeners and their connections. Created, used and destroyed on the event loop.
class Acceptor {
 public:
  Acceptor(io::ReactorThread& thread, Dispatcher& dispatcher, std::atomic<std::size_t>& open)
      : thread_(thread),
        reactor_(thread.reactor()),
        dispatcher_(dispatcher),
        open_(open),
        handshakes_(reactor_),
        tasks_(reactor_.ready()) {}

  Result<io::Address> bind(const ListenerOptions& options, SessionFactory other_protocol = {}) {
    auto socket = reactor_.network().listen(options.address, {.backlog = 1024});
    if (!socket)
      return failure(
          fmt::format("cannot listen on {}: {}", io::address_text(options.address), io::io_error_text(socket.error())));
    const io::Address local = (*socket)->local();
    listeners_.push_back({std::move(*socket),
                          options.tls,
                          {Url{.host = local.host}.is_loopback(), {to_lower(options.address.host), machine_name()}},
                          std::move(other_protocol)});
    return io::Address{options.address.host, local.port};
  }

  void start() {
    for (const BoundListener& listener : listeners_) tasks_.spawn(accept(listener));
  }

  void stop(Duration grace, std::latch& drained) {
    dispatcher_.stop();
    for (const BoundListener& listener : listeners_) listener.socket->close();
    for (const auto& [id, connection] : connections_) connection->schedule();
    tasks_.spawn(drain(reactor_.now() + grace, drained));
  }

 private:
  io::Task<void> accept(const BoundListener& listener) {
    for (std::size_t count = 1; !dispatcher_.is_stopping(); ++count) {
      auto socket = co_await listener.socket->accept();
      if (socket) {
        add(std::move(*socket), listener);
      } else if (socket.error() != io::IoError::too_many_files || !close_longest_idle()) {
        co_await reactor_.sleep_until(reactor_.now() + accept_retry);
      }
      if (count % accepts_per_turn == 0) co_await reactor_.sleep_until(reactor_.now());
    }
  }

  // When memory runs out, some connections beyond the open ones are admitted, so that an operator gets in.
  std::size_t connection_limit() {
    const MemoryGauge& gauge = service_gauge();
    if (!gauge.has_reached(MemoryPressure::refuse_new)) limit_under_pressure_.reset();
    if (!limit_under_pressure_ && gauge.has_reached(MemoryPressure::exhausted))
      limit_under_pressure_ = open_ + static_cast<std::size_t>(gauge.limit() / bytes_per_spare_connection);
    return std::min(dispatcher_.limits().connections, limit_under_pressure_.value_or(SIZE_MAX));
  }

  void add(std::unique_ptr<io::Socket> socket, const BoundListener& listener) {
    const std::size_t limit = connection_limit();
    if (open_ >= limit) close_longest_idle();
    if (open_ >= limit + refused_connections_max) return;
    const std::uint64_t id = next_id_++;
    SessionFactory factory = listener.other_protocol;
    if (!factory) factory = open_ < limit ? make_session : make_overloaded_session;
    const auto connection = std::make_shared<Connection>(thread_, dispatcher_, listener.scope, std::move(factory),
                                                         [this, id] { tasks_.spawn(remove(id)); });
    connections_.emplace(id, connection);
    ++open_;
    if (!std::exchange(is_checking_timeouts_, true)) tasks_.spawn(check_timeouts());
    if (!listener.tls) return connection->start(std::move(socket), {});
    const auto start_tls = [this, &listener](Connection& plain, std::unique_ptr<io::Socket> transport) {
      plain.start_tls(std::make_unique<io::tls::TlsSocket>(reactor_, std::move(transport), with_alpn(*listener.tls)),
                      handshakes_);
    };
    if (listener.other_protocol) return connection->start(std::move(socket), start_tls);
    start_tls(*connection, std::move(socket));
  }

  const io::tls::Context& with_alpn(const io::tls::ContextSource& source) {
    io::tls::ContextHandle& prepared = prepared_contexts_[&source];
    if (auto current = source.current(); current != prepared) {
      SSL_CTX_set_alpn_select_cb(current->native(), select_protocol, nullptr);
      prepared = std::move(current);
    }
    return *prepared;
  }

  io::Task<void> remove(std::uint64_t id) {
    --open_;
    co_await reactor_.sleep_until(reactor_.now());
    connections_.erase(id);
  }

  bool close_longest_idle() {
    const auto oldest =
        std::ranges::min_element(connections_, {}, [](const auto& pair) { return pair.second->idle_since(); });
    if (oldest == connections_.end() || oldest->second->idle_since() == Instant::never()) return false;
    oldest->second->close();
    return true;
  }

  // One periodic pass costs less than a timer per request.
  io::Task<void> check_timeouts() {
    const Duration interval = std::min(Duration::from_seconds(1), dispatcher_.limits().read_timeout);
    while (!connections_.empty()) {
      co_await reactor_.sleep_until(reactor_.now() + interval);
      for (const auto& [id, connection] : connections_) connection->schedule();
    }
    is_checking_timeouts_ = false;
  }

  io::Task<void> drain(Instant deadline, std::latch& drained) {
    const auto owes_response = [](const auto& pair) { return pair.second->owes_response(); };
    while (reactor_.now() < deadline && std::ranges::any_of(connections_, owes_response))
      co_await reactor_.sleep_until(reactor_.now() + drain_poll);
    drained.count_down();
  }

  io::ReactorThread& thread_;
  io::Reactor& reactor_;
  Dispatcher& dispatcher_;
  std::atomic<std::size_t>& open_;
  io::tls::HandshakeQueue handshakes_;
  std::map<const io::tls::ContextSource*, io::tls::ContextHandle> prepared_contexts_;
  std::deque<BoundListener> listeners_;
  std::map<std::uint64_t, std::shared_ptr<Connection>> connections_;
  std::uint64_t next_id_ = 0;
  std::optional<std::size_t> limit_under_pressure_;
  bool is_checking_timeouts_ = false;
  io::TaskGroup tasks_;
};

class ThreadedServer final : public Server {
 public:
  ThreadedServer(ServerOptions options, std::unique_ptr<io::ReactorThread> thread)
      : options_(std::move(options)), dispatcher_(options_, router_), thread_(std::move(thread)) {
    thread_->call([this] { acceptor_.emplace(*thread_, dispatcher_, open_); });
  }
  ~ThreadedServer() override {
    stop({});
    join();
  }

  Result<void> bind() {
    for (const ListenerOptions& listener : options_.listeners) {
      Result<io::Address> address;
      thread_->call([&] { address = acceptor_->bind(listener); });
      if (!address) return std::unexpected(address.error());
      addresses_.push_back(*address);
    }
    return {};
  }

  Result<io::Address> bind_other(ListenerOptions options, SessionFactory factory) {
    for (const ListenerOptions& listener : options_.listeners)
      if (listener.tls) options.tls = listener.tls;
    Result<io::Address> address;
    thread_->call([&] { address = acceptor_->bind(options, std::move(factory)); });
    return address;
  }

  Router& router() override { return router_; }
  const std::vector<io::Address>& addresses() const override { return addresses_; }
  void start() override {
    const Logger log(*options_.log, "highwater.http");
    for (const Route& route : router_.routes())
      log.debug("Route {} {} parameters=({}) members=({})", route.method, route.pattern,
                route.options.accepts.parameters, route.options.accepts.members);
    thread_->call([this] { acceptor_->start(); });
  }
  void stop(Duration grace) override {
    if (!acceptor_) return;
    std::latch drained(1);
    thread_->call([&] { acceptor_->stop(grace, drained); });
    drained.wait();
    thread_->call([this] { acceptor_.reset(); });
    open_ = 0;
  }
  void join() override { dispatcher_.join(); }
  void offload(const ExchangePtr& exchange, AsyncHandler handler) override {
    dispatcher_.offload(exchange, std::move(handler));
  }
  SpareThreads spare_threads() const override { return dispatcher_.spare_threads(); }
  const Limits& limits() const override { return options_.limits; }
  std::size_t open_connections() const override { return open_; }
  std::size_t buffered_bytes() const override { return dispatcher_.budget().used(); }

 private:
  ServerOptions options_;
  Router router_;
  Dispatcher dispatcher_;
  std::vector<io::Address> addresses_;
  std::atomic<std::size_t> open_ = 0;
  std::unique_ptr<io::ReactorThread> thread_;
  std::optional<Acceptor> acceptor_;
};

}  // namespace

std::string machine_name() {
  std::array<char, 256> name{};
  return gethostname(name.data(), name.size() - 1) == 0 ? to_lower(name.data()) : "localhost";
}

Result<io::Address> listen_for_protocol(Server& server, const io::Address& address, SessionFactory factory) {
  return static_cast<ThreadedServer&>(server).bind_other({address}, std::move(factory));
}

Result<std::unique_ptr<Server>> Server::listen(ServerOptions options) {
  auto reactor = io::make_linux_reactor({.file_engine = io::FileEngineKind::thread});
  if (!reactor) return std::unexpected(reactor.error());
  auto thread = io::ReactorThread::start(std::move(*reactor), "hw-http");
  if (!thread) return failure("cannot start the HTTP server's thread; raise the process limit (ulimit -u)");
  auto server = std::make_unique<ThreadedServer>(std::move(options), std::move(thread));
  if (const auto bound = server->bind(); !bound) return std::unexpected(bound.error());
  return server;
}

}  // namespace highwater::http
