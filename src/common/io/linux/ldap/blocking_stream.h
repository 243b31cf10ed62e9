// A TCP connection, optionally with TLS, for a worker thread. Every call ends at the deadline, and within 100 ms of a
// cancellation. Only the lookup of the host name is left to the resolver's own limits.
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <string>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/io/linux/descriptor.h"
#include "common/io/socket.h"
#include "common/io/tls/session.h"

namespace highwater::io {

class BlockingStream final : private tls::CiphertextSource {
 public:
  // `cancelled` outlives the stream. After `received_max` bytes from the peer, reads fail.
  BlockingStream(const std::atomic<bool>& cancelled, std::size_t received_max)
      : cancelled_(cancelled), receivable_(received_max) {}

  void set_deadline(Instant deadline) { deadline_ = deadline; }
  void set_received_max(std::size_t bytes) { receivable_ = bytes; }  // from now on
  Result<void> connect(const Address& address);
  Result<void> start_tls(const tls::Context& context, const std::string& host);
  // Returns at least one byte. The end of the stream is a failure.
  Result<std::size_t> read(MutableBytes buffer);
  Result<void> write(ByteView bytes);
  int descriptor() const { return socket_.get(); }

 private:
  std::size_t pull(MutableBytes) override { return 0; }  // ciphertext is fed instead
  Result<void> wait_for(short events, Instant deadline) const;
  Result<std::size_t> receive(MutableBytes buffer);
  Result<void> send(ByteView bytes);
  Result<void> receive_ciphertext();
  Result<void> send_ciphertext();

  const std::atomic<bool>& cancelled_;
  std::size_t receivable_;
  Instant deadline_;
  Descriptor socket_;
  std::optional<tls::Session> tls_;
};

}  // namespace highwater::io
