#include "common/io/tls/tls_socket.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/io/readable_file_handle.h"

namespace highwater::io::tls {
namespace {

constexpr std::uint8_t handshake_record_type = 22;
constexpr std::size_t record_bytes = 16 << 10;
constexpr std::size_t record_overhead_max = 96;
// Encrypted for one system call, and so the most that waits here for a slow peer.
constexpr std::size_t write_batch_bytes = 8 * record_bytes;
// Tiny records must not let one peer occupy the loop (rule L1).
constexpr std::size_t records_per_read_max = 256;

HandshakeResult handshake_error(HandshakeError::Kind kind, std::string text) {
  return std::unexpected(HandshakeError{kind, std::move(text)});
}

// Whether the peer has closed the connection. A further byte goes to the session instead.
bool has_ended(Socket& transport, Session& session, std::size_t& received) {
  std::uint8_t next = 0;
  const auto count = transport.try_read(MutableBytes(&next, 1));
  if (!count || *count == std::size_t{0}) return true;
  if (count->has_value()) {
    session.feed(ByteView(&next, 1));
    ++received;
  }
  return false;
}

}  // namespace

TlsSocket::TlsSocket(Reactor& reactor, std::unique_ptr<Socket> transport, const Context& context, std::string host)
    : reactor_(&reactor),
      transport_(std::move(transport)),
      session_(std::make_shared<Session>(context, std::move(host))),
      role_(context.role()) {}

Task<HandshakeResult> TlsSocket::handshake(HandshakeQueue& queue, Instant deadline) {
  using enum HandshakeError::Kind;
  TaskGroup timer(reactor_->ready());
  timer.spawn(close_at(deadline));
  std::size_t received = 0;
  HandshakeQueue::Turn turn = HandshakeQueue::Turn::first;
  for (bool needs_input = role_ == Role::server;; needs_input = true) {
    if (needs_input) {
      const IoResult<Slice> bytes = co_await receive_flight();
      if (!bytes) break;
      if (received >= handshake_bytes_max) co_return handshake_error(rejected, "the handshake is larger than 64 KiB");
      received += bytes->size();
      session_->feed(bytes->view());
      // A client that has given up in the kernel's backlog has left its hello there, which is not worth a signature.
      const bool is_hello = turn == HandshakeQueue::Turn::first && bytes->view().front() == handshake_record_type;
      if (is_hello && has_ended(*transport_, *session_, received)) break;
    }
    co_await queue.advance(session_, turn);
    if (!session_->output().empty()) turn = HandshakeQueue::Turn::later;
    const IoStatus sent = co_await send_flight();
    if (session_->state() == Session::State::failed) co_return handshake_error(rejected, session_->error());
    if (!sent || closed_ || session_->state() == Session::State::closed_by_peer) break;
    established_ = session_->state() == Session::State::established;
    if (established_) co_return HandshakeResult();
  }
  if (reactor_->now() >= deadline) co_return handshake_error(timed_out, "the handshake timed out");
  co_return handshake_error(disconnected, "the connection was closed during the handshake");
}

Task<void> TlsSocket::linger(Instant deadline) {
  TaskGroup timer(reactor_->ready());
  timer.spawn(close_at(deadline));
  transport_->shutdown_write();
  for (std::size_t discarded = 0; discarded < handshake_bytes_max;) {
    const IoResult<Slice> bytes = co_await receive_flight();
    if (!bytes) break;
    discarded += bytes->size();
  }
}

Task<void> TlsSocket::close_at(Instant deadline) {
  co_await reactor_->sleep_until(deadline);
  close();
}

Task<IoStatus> TlsSocket::send_flight() {
  IoStatus status = flush();
  while (status && !session_->output().empty()) {
    status = co_await transport_->writable();
    if (status) status = flush();
  }
  co_return status;
}

Task<IoResult<Slice>> TlsSocket::receive_flight() {
  for (;;) {
    const IoStatus status = co_await transport_->readable();
    if (!status) co_return std::unexpected(status.error());
    Slice buffer = Slice::allocate(record_bytes / 2);
    const auto count = transport_->try_read(buffer.writable());
    if (!count) co_return std::unexpected(count.error());
    if (!count->has_value()) continue;
    if (**count == 0) co_return std::unexpected(IoError::closed);
    co_return buffer.part(0, **count);
  }
}

IoStatus TlsSocket::attach(Reactor& reactor) {
  reactor_ = &reactor;
  return reactor.network().adopt(*transport_);
}

Future<IoStatus> TlsSocket::readable() {
  if (closed_ || next_read_ == NextRead::after_transport) return transport_->readable();
  if (next_read_ == NextRead::now) return Future<IoStatus>::ready({});
  next_read_ = NextRead::now;
  auto [promise, future] = reactor_->make_future<IoStatus>();
  reactor_->post([waiter = std::move(promise)]() mutable { waiter.complete({}); });
  return std::move(future);
}

std::size_t TlsSocket::pull(MutableBytes buffer) {
  if (transport_drained_ || transport_ended_ || read_error_ || pull_budget_ == 0) return 0;
  buffer = buffer.first(std::min(buffer.size(), pull_budget_));
  const auto result = transport_->try_read(buffer);
  if (!result) {
    read_error_ = result.error();
    return 0;
  }
  const std::size_t count = result->value_or(0);
  transport_ended_ = result->has_value() && count == 0;
  transport_drained_ = count < buffer.size();
  pull_budget_ -= count;
  return count;
}

IoResult<std::optional<std::size_t>> TlsSocket::try_read(MutableBytes buffer) {
  if (closed_) return std::unexpected(IoError::closed);
  HW_CHECK(established_);
  transport_drained_ = false;
  // What is read ahead stays in memory for as long as the caller reads no more.
  pull_budget_ = 2 * buffer.size() + record_bytes + record_overhead_max;
  std::size_t total = 0;
  bool starved = false;
  for (std::size_t records = 0; total < buffer.size() && !starved && records < records_per_read_max; ++records) {
    const std::size_t count = session_->read(buffer.subspan(total), *this);
    total += count;
    starved = count == 0;
  }
  // Reading can produce alerts, which must not pile up for a peer that takes nothing.
  if (session_->state() == Session::State::failed || session_->output().size() > 2 * write_batch_bytes)
    read_error_ = IoError::reset;
  // Many clients close without close_notify. Kafka's framing detects a truncated message.
  const bool ended = transport_ended_ || session_->state() == Session::State::closed_by_peer;
  if (total == buffer.size() || ended || read_error_) {
    next_read_ = NextRead::now;
  } else {
    next_read_ = starved && transport_drained_ ? NextRead::after_transport : NextRead::next_turn;
  }
  if (total == 0 && read_error_) return std::unexpected(*read_error_);
  if (total == 0 && !ended) return std::optional<std::size_t>();
  return total;
}

// Encrypts the first `total` bytes. Small pieces are gathered into full records; large ones are not copied.
void TlsSocket::encrypt(std::span<const ByteView> head, ByteView tail, std::size_t total) {
  std::array<std::uint8_t, record_bytes> record;
  std::size_t gathered = 0;
  for (std::size_t i = 0; total > 0; ++i) {
    ByteView piece = i < head.size() ? head[i] : tail;
    piece = piece.first(std::min(piece.size(), total));
    while (!piece.empty()) {
      std::size_t count = piece.size() == total ? total : piece.size() / record_bytes * record_bytes;
      if (gathered == 0 && count > 0) {
        session_->write(piece.first(count));
      } else {
        count = std::min(piece.size(), record_bytes - gathered);
        std::copy_n(piece.data(), count, record.data() + gathered);
        gathered += count;
        if (gathered == record_bytes || count == total) session_->write({record.data(), std::exchange(gathered, 0)});
      }
      piece = piece.subspan(count);
      total -= count;
    }
  }
}

// Only ciphertext that the transport does not take is copied to the heap.
IoStatus TlsSocket::send_records(std::span<const ByteView> head, ByteView tail, std::size_t total,
                                 MutableBytes buffer) {
  session_->begin_output(buffer);
  encrypt(head, tail, total);
  const ByteView ciphertext = session_->end_output();
  if (session_->state() == Session::State::failed) return std::unexpected(IoError::reset);
  const auto count = transport_->try_write({&ciphertext, 1});
  if (!count) return std::unexpected(count.error());
  if (*count == ciphertext.size()) return flush();
  session_->keep_output(ciphertext.subspan(*count));
  return {};
}

// The buffers are on the stack, so that all connections of a core use the same memory, which stays in its cache.
// Not inlined, because small writes should not pay for the large frame.
[[gnu::noinline]] IoResult<std::size_t> TlsSocket::send_batch(std::span<const ByteView> head, std::size_t head_bytes,
                                                              const FilePart& part) {
  std::array<std::uint8_t, write_batch_bytes> plaintext;
  std::array<std::uint8_t, write_batch_bytes + (write_batch_bytes / record_bytes * record_overhead_max)> ciphertext;
  ByteView tail;
  if (part.length > 0 && head_bytes < write_batch_bytes) {
    const auto& file = static_cast<const ReadableFileHandle&>(*part.file);
    const MutableBytes room(plaintext.data(), std::min(part.length, write_batch_bytes - head_bytes));
    tail = room.first(file.read(part.offset, room));
    if (tail.empty()) return std::unexpected(IoError::other);
  }
  const std::size_t total = std::min(head_bytes + tail.size(), write_batch_bytes);
  if (const IoStatus sent = send_records(head, tail, total, ciphertext); !sent) return std::unexpected(sent.error());
  return total;
}

IoResult<std::size_t> TlsSocket::try_send(std::span<const ByteView> head, const FilePart& part) {
  if (closed_) return std::unexpected(IoError::closed);
  HW_CHECK(established_);
  if (const IoStatus flushed = flush(); !flushed) return std::unexpected(flushed.error());
  std::size_t total = 0;
  for (const ByteView piece : head) total += piece.size();
  if (!session_->output().empty() || total + part.length == 0) return std::size_t{0};
  if (std::exchange(last_byte_unreported_, false)) return std::size_t{1};

  if (part.length == 0 && total <= record_bytes) {
    std::array<std::uint8_t, record_bytes + record_overhead_max> ciphertext;
    if (const IoStatus sent = send_records(head, {}, total, ciphertext); !sent) return std::unexpected(sent.error());
  } else {
    const IoResult<std::size_t> sent = send_batch(head, total, part);
    if (!sent) return sent;
    total = *sent;
  }
  last_byte_unreported_ = !session_->output().empty();
  return last_byte_unreported_ ? total - 1 : total;
}

IoStatus TlsSocket::flush() {
  const ByteView output = session_->output();
  if (output.empty()) return {};
  const auto count = transport_->try_write({&output, 1});
  if (!count) return std::unexpected(count.error());
  session_->consume_output(*count);
  return {};
}

// Best effort: the end of the TCP stream tells the peer the same.
void TlsSocket::notify_close() {
  if (!established_ || closed_) return;
  session_->write_close_notify();
  static_cast<void>(flush());
}

void TlsSocket::shutdown_write() {
  notify_close();
  transport_->shutdown_write();
}

void TlsSocket::close() {
  notify_close();
  closed_ = true;
  // A client keeps a closed channel until it needs that peer again. During the handshake, the worker may use the state.
  if (established_) session_->release();
  transport_->close();
}

}  // namespace highwater::io::tls
