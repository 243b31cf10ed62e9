#include "sql/types/address.h"

#include <arpa/inet.h>
#include <fmt/core.h>

#include <array>

#include "common/foundation/base/whole_number.h"

namespace highwater::sql {

std::optional<NetworkAddress> NetworkAddress::parse(std::string_view text) {
  const std::string host(text.substr(0, text.find('/')));
  const bool is_long = host.contains(':');
  std::string bytes(is_long ? 16 : 4, 0);
  if (host.contains('\0') || inet_pton(is_long ? AF_INET6 : AF_INET, host.c_str(), bytes.data()) != 1)
    return std::nullopt;
  const std::size_t all = 8 * bytes.size();
  const auto prefix = host.size() == text.size() ? all : whole_number<std::size_t>(text.substr(host.size() + 1));
  return prefix && *prefix <= all ? std::optional(NetworkAddress{bytes, *prefix}) : std::nullopt;
}

std::string NetworkAddress::text(Prefix shown) const {
  std::array<char, INET6_ADDRSTRLEN> host{};
  inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), host.data(), host.size());
  if (shown == Prefix::unless_whole && prefix_bits == 8 * bytes.size()) return host.data();
  return fmt::format("{}/{}", host.data(), prefix_bits);
}

std::string NetworkAddress::bits() const {
  std::string all;
  for (const char byte : bytes) all += fmt::format("{:08b}", byte & 0xFF);
  return all;
}

}  // namespace highwater::sql
