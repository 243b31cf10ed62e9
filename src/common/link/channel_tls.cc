// The TLS side of Channel.
#include "common/io/tls/tls_socket.h"
#include "common/link/channel.h"

namespace highwater::link {

io::Task<LinkResult<void>> Channel::start_tls() {
  using Kind = io::tls::HandshakeError::Kind;
  auto socket = std::make_unique<io::tls::TlsSocket>(*reactor_, std::move(socket_), *options_.security.tls->current(),
                                                     address_.host);
  io::tls::TlsSocket& tls = *socket;
  socket_ = std::move(socket);
  io::tls::HandshakeQueue handshakes(*reactor_);
  // Like the first request without TLS, the handshake waits for the peer's process and not only for its kernel.
  const io::tls::HandshakeResult result =
      co_await tls.handshake(handshakes, reactor_->now() + options_.request_timeout);
  if (result) co_return LinkResult<void>();
  failure_text_ = "SSL handshake failed: " + result.error().text;
  failure_step_ = AuthenticationStep::tls;
  LinkError error = result.error().kind == Kind::rejected ? LinkError::authentication : LinkError::timed_out;
  if (result.error().kind == Kind::disconnected) error = LinkError::disconnected;
  fail(error);
  co_return std::unexpected(error);
}

LinkError Channel::read_error() {
  if (state_ != State::opening || options_.security.tls == nullptr) return LinkError::disconnected;
  const std::string error = static_cast<const io::tls::TlsSocket&>(*socket_).error();
  if (error.empty()) return LinkError::disconnected;
  failure_text_ = "SSL handshake failed: " + error;
  failure_step_ = AuthenticationStep::tls;
  return LinkError::authentication;
}

}  // namespace highwater::link
