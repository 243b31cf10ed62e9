// TLS on top of another socket. Until handshake() has succeeded, only close(), peer() and local() may be called.
//
// A write counts its last byte as sent only when all of its ciphertext has reached the transport. The caller offers
// that byte again, as after any short write. So nothing needs flushing, and closing after a complete write loses
// nothing. An idle connection holds no buffers.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "common/io/reactor.h"
#include "common/io/tls/handshake_queue.h"
#include "common/io/tls/session.h"

namespace highwater::io::tls {

inline constexpr std::size_t handshake_bytes_max = 64 << 10;  // received from the peer

struct HandshakeError {
  enum class Kind : std::uint8_t {
    disconnected,
    timed_out,
    rejected,  // by either side; a retry will not help
  };
  Kind kind;
  std::string text;
};
using HandshakeResult = Result<void, HandshakeError>;

class TlsSocket final : public Socket, private CiphertextSource {
 public:
  // `host` is the name that a client connected to. A server ignores it.
  TlsSocket(Reactor& reactor, std::unique_ptr<Socket> transport, const Context& context, std::string host = {});

  Task<HandshakeResult> handshake(HandshakeQueue& queue, Instant deadline);
  // After a rejected handshake, waits for the peer to close: a reset could keep it from reading the alert.
  Task<void> linger(Instant deadline);

  const std::optional<std::string>& peer_subject() const { return session_->peer_subject(); }
  // The TLS error behind a failed read, or empty. In TLS 1.3 a client learns only at its first read that the server
  // rejected its certificate.
  std::string error() const { return established_ ? session_->error() : std::string(); }
  // Takes the place of Network::adopt().
  IoStatus attach(Reactor& reactor);
  Socket& transport() { return *transport_; }

  Future<IoStatus> readable() override;
  IoResult<std::optional<std::size_t>> try_read(MutableBytes buffer) override;
  Future<IoStatus> writable() override { return transport_->writable(); }
  IoResult<std::size_t> try_write(std::span<const ByteView> pieces) override { return try_send(pieces, {}); }
  IoResult<std::size_t> try_send(std::span<const ByteView> head, const FilePart& part) override;
  void shutdown_write() override;
  void close() override;
  Address peer() const override { return transport_->peer(); }
  Address local() const override { return transport_->local(); }
  void detach() override { transport_->detach(); }

 private:
  // What readable() waits for.
  enum class NextRead : std::uint8_t { now, next_turn, after_transport };

  Task<void> close_at(Instant deadline);
  Task<IoStatus> send_flight();
  Task<IoResult<Slice>> receive_flight();
  std::size_t pull(MutableBytes buffer) override;
  void encrypt(std::span<const ByteView> head, ByteView tail, std::size_t total);
  IoStatus send_records(std::span<const ByteView> head, ByteView tail, std::size_t total, MutableBytes buffer);
  IoResult<std::size_t> send_batch(std::span<const ByteView> head, std::size_t head_bytes, const FilePart& part);
  IoStatus flush();
  void notify_close();

  Reactor* reactor_;
  std::unique_ptr<Socket> transport_;
  std::shared_ptr<Session> session_;  // the worker shares it during a handshake step
  Role role_;
  NextRead next_read_ = NextRead::now;
  std::size_t pull_budget_ = 0;  // ciphertext that this try_read() may still take
  std::optional<IoError> read_error_;
  bool transport_drained_ = false;  // during this try_read()
  bool transport_ended_ = false;
  bool last_byte_unreported_ = false;
  bool established_ = false;
  bool closed_ = false;
};

}  // namespace highwater::io::tls
