#include "common/http/server/connection.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/reader_share.h"

namespace highwater::http {
namespace {

constexpr Duration idle_timeout_under_pressure = Duration::from_seconds(10);

}  // namespace

Connection::Connection(io::ReactorThread& thread, Dispatcher& dispatcher, const ListenerScope& scope,
                       SessionFactory factory, std::function<void()> on_closed)
    : thread_(thread),
      reactor_(thread.reactor()),
      dispatcher_(dispatcher),
      factory_(std::move(factory)),
      on_closed_(std::move(on_closed)),
      source_{.scope = &scope, .listener = this},
      last_progress_(reactor_.now()),
      tasks_(reactor_.ready()) {}

Connection::~Connection() {
  session_.reset();  // first, because other threads call on_stream_change() until their streams are closed
  dispatcher_.budget().adjust(budget_share_, 0);
}

void Connection::start(std::unique_ptr<io::Socket> socket, TlsStarter tls_starter) {
  tls_starter_ = std::move(tls_starter);
  socket_ = std::move(socket);
  serve({socket_->peer().host});
}

void Connection::start_tls(std::unique_ptr<io::tls::TlsSocket> socket, io::tls::HandshakeQueue& queue) {
  io::tls::TlsSocket& tls = *socket;
  socket_ = std::move(socket);
  tasks_.spawn(handshake(tls, queue));
}

io::Task<void> Connection::handshake(io::tls::TlsSocket& socket, io::tls::HandshakeQueue& queue) {
  const Instant deadline = reactor_.now() + dispatcher_.limits().read_timeout;
  const auto established = co_await socket.handshake(queue, deadline);
  if (is_closed_) co_return;
  if (established) co_return serve({socket.peer().host, true, socket.peer_subject()});
  co_await socket.linger(deadline);
  close();
}

void Connection::serve(Peer peer) {
  source_.peer = std::make_shared<const Peer>(std::move(peer));
  dispatcher_.set_time(reactor_.now());
  session_ = factory_(dispatcher_, source_, buffers_);
  tasks_.spawn(read_input());
}

void Connection::close() {
  if (std::exchange(is_closed_, true)) return;
  session_.reset();
  socket_->close();
  on_closed_();
}

Instant Connection::idle_since() const {
  const bool has_no_request = state_ == Session::State::idle || state_ == Session::State::done;
  return has_no_request && buffers_.output.empty() && !is_closed_ ? last_progress_ : Instant::never();
}

bool Connection::owes_response() const {
  return !is_closed_ && state_ != Session::State::streaming && idle_since() == Instant::never();
}

void Connection::on_stream_change() { thread_.is_current() ? schedule() : post_schedule(); }

void Connection::post_schedule() {
  if (is_posted_.exchange(true)) return;
  reactor_.post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) {
      self->is_posted_ = false;
      self->schedule();
    }
  });
}

io::Task<void> Connection::read_input() {
  while (!buffers_.input_ended && !is_closed_) {
    if (buffers_.input.size() >= dispatcher_.limits().header_bytes) {
      auto [promise, wanted] = reactor_.make_future<io::Done>();
      input_wanted_ = std::move(promise);
      co_await std::move(wanted);
    }
    auto readable = socket_->readable();
    if (readable.is_ready()) co_await reactor_.sleep_until(reactor_.now());  // one read per turn, for fairness
    const io::IoStatus status = co_await std::move(readable);
    if (status && state_ == Session::State::awaits_tls) co_return change_to_tls();
    status ? read_once() : close();
  }
}

void Connection::change_to_tls() {
  // Bytes from before the handshake must not pass as encrypted ones.
  if (is_closed_ || !tls_starter_ || !buffers_.input.empty() || !buffers_.output.empty()) return close();
  session_.reset();
  source_.peer = nullptr;
  state_ = Session::State::idle;
  std::exchange(tls_starter_, nullptr)(*this, std::move(socket_));
}

void Connection::read_once() {
  std::array<std::uint8_t, 64 << 10> buffer;
  const auto count = socket_->try_read(buffer);
  if (!count) return close();
  if (!count->has_value()) return;
  buffers_.input_ended = **count == 0;
  if (session_) buffers_.input.append(as_text({buffer.data(), **count}));
  schedule();
}

void Connection::at_turn_end() {
  if (is_closed_ || !source_.peer) return;
  dispatcher_.set_time(reactor_.now());
  const bool was_idle = state_ == Session::State::idle || state_ == Session::State::done;
  if (session_) state_ = session_->process();
  // Waiting for a handler has no timeout.
  if (!is_write_blocked_ && (!was_idle || idle_since() == Instant::never())) last_progress_ = reactor_.now();
  flush();
  if (state_ == Session::State::done) {
    session_.reset();
    buffers_.input.clear();
    // Reading continues until the client closes: a reset could keep it from seeing the response.
    if (buffers_.output.empty() && !std::exchange(has_shut_down_, true)) socket_->shutdown_write();
    if (buffers_.output.empty() && buffers_.input_ended) return close();
  }
  if (reactor_.now() >= last_progress_ + timeout()) return close();
  dispatcher_.budget().adjust(budget_share_, buffers_.input.size() + buffers_.output.size());
  if (input_wanted_.pending() && buffers_.input.size() < dispatcher_.limits().header_bytes) input_wanted_.complete({});
}

Duration Connection::timeout() const {
  const Limits& limits = dispatcher_.limits();
  if (is_write_blocked_) return limits.write_timeout;
  if (has_shut_down_) return limits.read_timeout;
  if (!service_gauge().has_reached(MemoryPressure::evict_idle)) return limits.idle_timeout;
  return std::min(limits.idle_timeout, idle_timeout_under_pressure);
}

void Connection::flush() {
  if (buffers_.output.empty() || is_write_blocked_) return;
  const bool may_have_more = buffers_.output.size() >= output_bytes_high;
  while (!buffers_.output.empty()) {
    const ByteView bytes = as_bytes(buffers_.output.view());
    const auto count = socket_->try_write({&bytes, 1});
    if (!count) return close();
    if (*count == 0) return tasks_.spawn(wait_writable());
    buffers_.output.consume(*count);
  }
  if (may_have_more) post_schedule();
}

io::Task<void> Connection::wait_writable() {
  is_write_blocked_ = true;
  const io::IoStatus status = co_await socket_->writable();
  is_write_blocked_ = false;
  status ? schedule() : close();
}

}  // namespace highwater::http
