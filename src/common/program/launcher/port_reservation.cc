#include "common/program/launcher/port_reservation.h"

#include <fmt/core.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "common/io/linux/addresses.h"

namespace highwater::program {

PortReservation::PortReservation(std::uint16_t preferred) : preferred_(preferred) {
  if (!reserve(preferred)) reserve(0);
}

// The socket never listens. Binding it to every address finds a server on any of them.
bool PortReservation::reserve(std::uint16_t wanted) {
  const auto bind_to = [](const io::Descriptor& socket, const auto& address) {
    return bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  };
  bound_ = io::Descriptor(socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const bool has_ipv6 = bound_.valid();
  if (!has_ipv6) bound_ = io::Descriptor(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  const int off = 0;
  setsockopt(bound_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (has_ipv6) setsockopt(bound_.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (has_ipv6 ? !bind_to(bound_, sockaddr_in6{AF_INET6, htons(wanted)})
               : !bind_to(bound_, sockaddr_in{AF_INET, htons(wanted)}))
    return false;
  port_ = io::local_address(bound_.get()).port;
  // Two such sockets can share a port, but not an abstract name.
  sockaddr_un name{AF_UNIX};
  fmt::format_to(name.sun_path + 1, "highwater-dev-port-{}", port_);
  claim_ = io::Descriptor(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  return bind_to(claim_, name);
}

std::string PortReservation::note() const {
  return preferred_ == 0 || preferred_ == port_ ? "" : fmt::format(" (port {} is in use)", preferred_);
}

std::string local_host_for(const std::string& listen) {
  return listen.empty() || listen == "0.0.0.0" || listen == "::" ? "localhost" : listen;
}

}  // namespace highwater::program
