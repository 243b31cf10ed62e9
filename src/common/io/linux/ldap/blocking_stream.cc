#include "common/io/linux/ldap/blocking_stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/addresses.h"
#include "common/io/linux/clock.h"

namespace highwater::io {

Result<void> BlockingStream::wait_for(short events, Instant deadline) const {
  for (;;) {
    const Duration left = deadline - read_monotonic();
    if (cancelled_) return failure("cancelled");
    if (left <= Duration{}) return failure("timed out");
    pollfd wanted{socket_.get(), events, 0};
    if (poll(&wanted, 1, static_cast<int>(std::min<std::int64_t>(left.ms() + 1, 100))) > 0) return {};
  }
}

Result<void> BlockingStream::connect(const Address& address) {
  Result<void> outcome = failure("the host name does not resolve");
  const auto candidates = resolve(address, NameLookup::full);
  auto untried = std::ssize(candidates);
  for (const SocketAddress& candidate : candidates) {
    socket_ = Descriptor(socket(candidate.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    // A silent address must leave time for the others.
    const Instant now = read_monotonic();
    const Instant deadline = now + Duration{(deadline_ - now).nanoseconds / untried--};
    if (!socket_.valid() ||
        (::connect(socket_.get(), candidate.get(), candidate.length) != 0 && errno != EINPROGRESS)) {
      outcome = failure(std::strerror(errno));
      continue;
    }
    outcome = wait_for(POLLOUT, deadline);
    if (!outcome) continue;
    int error = 0;
    socklen_t size = sizeof error;
    getsockopt(socket_.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) {
      outcome = failure(std::strerror(error));
      continue;
    }
    const int on = 1;
    setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    break;
  }
  return outcome;
}

Result<std::size_t> BlockingStream::receive(MutableBytes buffer) {
  if (receivable_ == 0) return failure("the server sent too much data");
  for (;;) {
    HW_TRY(wait_for(POLLIN, deadline_));
    const ssize_t count = recv(socket_.get(), buffer.data(), std::min(buffer.size(), receivable_), 0);
    if (count == 0) return failure("the server closed the connection");
    if (count > 0) {
      receivable_ -= static_cast<std::size_t>(count);
      return static_cast<std::size_t>(count);
    }
    if (errno != EAGAIN && errno != EINTR) return failure(std::strerror(errno));
  }
}

Result<void> BlockingStream::send(ByteView bytes) {
  while (!bytes.empty()) {
    HW_TRY(wait_for(POLLOUT, deadline_));
    const ssize_t count = ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EAGAIN && errno != EINTR) return failure(std::strerror(errno));
    if (count > 0) bytes = bytes.subspan(static_cast<std::size_t>(count));
  }
  return {};
}

Result<void> BlockingStream::receive_ciphertext() {
  std::array<MutableBytes::value_type, 4096> buffer{};
  HW_ASSIGN(const std::size_t count, receive(buffer));
  tls_->feed(ByteView(buffer).first(count));
  return {};
}

Result<void> BlockingStream::send_ciphertext() {
  const ByteView output = tls_->output();
  HW_TRY(send(output));
  tls_->consume_output(output.size());
  return {};
}

Result<void> BlockingStream::start_tls(const tls::Context& context, const std::string& host) {
  tls_.emplace(context, host);
  for (;;) {
    tls_->advance_handshake();
    if (tls_->state() == tls::Session::State::failed) return failure(tls_->error());
    HW_TRY(send_ciphertext());
    if (tls_->state() == tls::Session::State::established) return {};
    HW_TRY(receive_ciphertext());
  }
}

Result<std::size_t> BlockingStream::read(MutableBytes buffer) {
  if (!tls_) return receive(buffer);
  for (;;) {
    if (const std::size_t count = tls_->read(buffer, *this); count > 0) return count;
    if (tls_->state() == tls::Session::State::failed) return failure(tls_->error());
    if (tls_->state() != tls::Session::State::established) return failure("the server closed the connection");
    HW_TRY(receive_ciphertext());
  }
}

Result<void> BlockingStream::write(ByteView bytes) {
  if (!tls_) return send(bytes);
  if (tls_->state() != tls::Session::State::established) return failure("the TLS session has ended");
  tls_->write(bytes);
  return send_ciphertext();
}

}  // namespace highwater::io
