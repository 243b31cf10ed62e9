// The part of Server that takes a connection of a TLS listener through its handshake.
#include <utility>

#include "broker/auth/group_sources.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/network/server.h"
#include "common/foundation/base/utf8.h"
#include "common/io/tls/principal_mapper.h"
#include "common/io/tls/tls_socket.h"
#include "common/machines/sasl/ldap_settings.h"

namespace highwater::server {
namespace {

constexpr Duration handshake_time_max = Duration::from_seconds(10);
constexpr std::size_t handshakes_max = 1024;  // per listener and core
// So few that they are done long before a client gives up, and before a handshake seems stalled.
constexpr std::size_t waiting_first_steps_max = 32;
constexpr Duration handshake_evictable_after = Duration::from_seconds(2);
constexpr Duration handshake_slot_pause = Duration::from_ms(1);
constexpr Duration alert_time_max = Duration::from_seconds(1);
constexpr std::size_t handshake_error_bytes_max = 512;

Result<Principal> certificate_principal(const io::tls::TlsSocket& socket, const ListenerSpec& listener) {
  Principal principal;
  if (!socket.peer_subject() || listener.principal_mapper == nullptr) return principal;
  auto name = listener.principal_mapper->user_name(*socket.peer_subject());
  if (!name) return std::unexpected(name.error());
  principal.name = std::move(*name);
  return principal;
}

io::Task<Result<Principal>> with_groups(Principal principal, const ListenerInfo& listener, const Doors& doors) {
  const sasl::Identity identity{principal.name};
  auto membership = co_await doors.group_sources->admit(*doors.reactor, listener.name, sasl::certificate_login,
                                                        identity, doors.metadata->image());
  if (!membership) co_return failure(membership.error().reason);
  principal.groups = std::move(membership->groups);
  principal.watch = std::move(membership->watch);
  co_return principal;
}

}  // namespace

// In a storm, new connections wait in the kernel's backlog. Stalled handshakes give way to them.
io::Task<void> Server::wait_for_handshake_slot(const ListenerSpec& listener) {
  const std::list<Handshake>& pending = handshakes_[&listener];
  for (;;) {
    const bool is_busy = handshake_queue_.waiting_first_steps() >= waiting_first_steps_max;
    if (!is_busy && pending.size() < handshakes_max) co_return;
    if (!is_busy && reactor_.now() - pending.front().started > handshake_evictable_after)
      pending.front().socket->close();
    co_await reactor_.sleep_until(reactor_.now() + handshake_slot_pause);
  }
}

io::Task<void> Server::serve_tls(std::unique_ptr<io::Socket> transport, const ListenerSpec& listener) {
  using Kind = io::tls::HandshakeError::Kind;
  const std::string address = transport->peer().host;
  auto socket = std::make_unique<io::tls::TlsSocket>(reactor_, std::move(transport), *listener.tls->current());
  std::list<Handshake>& pending = handshakes_[&listener];
  const auto entry = pending.insert(pending.end(), Handshake{socket.get(), reactor_.now()});
  const io::tls::HandshakeResult result =
      co_await socket->handshake(handshake_queue_, entry->started + handshake_time_max);
  Result<Principal> principal = result ? certificate_principal(*socket, listener) : failure(result.error().text);
  if (principal && socket->peer_subject() && listener.info.sasl == nullptr && room_.doors.group_sources != nullptr)
    principal = co_await with_groups(*principal, listener.info, room_.doors);
  if (principal) {
    pending.erase(entry);
    ConnectionParts parts = Connection::accepted(room_, std::move(socket), listener.info);
    parts.peer.principal = std::move(*principal);
    co_return serving_.spawn(serve_one(std::move(parts), listener));
  }
  // Health checks connect and close; that is not worth a log line.
  if (const Kind kind = result ? Kind::rejected : result.error().kind; kind != Kind::disconnected) {
    ++(kind == Kind::rejected ? room_.counters.refused : room_.counters.timed_out);
    const std::string cause = printable(principal.error().text.substr(0, handshake_error_bytes_max));
    room_.refusals.note(address, "SSL handshake failed on listener " + listener.info.name + ": " + cause,
                        reactor_.now());
    co_await socket->linger(reactor_.now() + alert_time_max);
  }
  ++room_.counters.closed;
  const Seat seat{nullptr, &listener, entry->makes_room};
  pending.erase(entry);
  leave(address, seat);
}

std::size_t Server::evict_handshakes(const ConnectionOwner& owner, std::size_t count) {
  std::size_t evicted = 0;
  for (auto& [listener, pending] : handshakes_) {
    if (listener->connections != &owner || !owner.closable(listener->number)) continue;
    for (auto entry = pending.begin(); entry != pending.end() && evicted < count; ++entry, ++evicted) {
      entry->makes_room = true;
      entry->socket->close();
    }
  }
  return evicted;
}

io::IoStatus Server::adopt(io::Socket& socket, const ListenerSpec& listener) {
  if (listener.tls == nullptr) return reactor_.network().adopt(socket);
  return static_cast<io::tls::TlsSocket&>(socket).attach(reactor_);
}

}  // namespace highwater::server
