// Between Address and the kernel's socket addresses.
#pragma once

#include <sys/socket.h>

#include <optional>
#include <string>
#include <vector>

#include "common/io/socket.h"

namespace highwater::io {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  int family() const { return storage.ss_family; }
};

enum class NameLookup : std::uint8_t {
  numeric_only,  // never leaves the process: safe on the loop
  full           // may ask name servers and block for seconds
};

// In the resolver's order of preference, at most 16; empty when there is none. "" is every interface, IPv6 first.
std::vector<SocketAddress> resolve(const Address& address, NameLookup lookup);
// The same, but without a value if the name servers failed, and so the name may still exist.
using NameAnswer = std::optional<std::vector<SocketAddress>>;
NameAnswer ask_for_addresses(const Address& address, NameLookup lookup);
// What to listen on, of the addresses `found` for the host: each once, and of a name version 4 first, as Java takes it.
std::vector<SocketAddress> listening_addresses(const Address& address, std::vector<SocketAddress> found);
void set_port(SocketAddress& address, std::uint16_t port);
// Numeric; an IPv4 address that was mapped into IPv6 is shown as IPv4.
Address to_address(const SocketAddress& address);
Address local_address(int fd);
Address peer_address(int fd);

}  // namespace highwater::io
