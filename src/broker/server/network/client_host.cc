#include "broker/server/network/client_host.h"

#include <algorithm>

namespace highwater::server {
namespace {

constexpr std::size_t groups_of_ipv6 = 8;

std::size_t groups_in(std::string_view part) {
  return part.empty() ? 0 : static_cast<std::size_t>(std::ranges::count(part, ':')) + 1;
}

}  // namespace

std::string client_host(std::string_view address) {
  constexpr std::string_view ipv4_inside = "::ffff:";
  if (address.starts_with(ipv4_inside) && address.contains('.')) address.remove_prefix(ipv4_inside.size());
  std::string host("/");
  const std::size_t gap = address.find("::");
  if (gap == std::string_view::npos) return host.append(address);

  // Java writes every group.
  const std::size_t zone = std::min(address.find('%'), address.size());
  const std::string_view before = address.substr(0, gap);
  const std::string_view behind = address.substr(gap + 2, zone - gap - 2);
  const std::size_t known = groups_in(before) + groups_in(behind);
  host.append(before);
  for (std::size_t i = known; i < groups_of_ipv6; ++i) host.append(host.size() > 1 ? ":0" : "0");
  if (!behind.empty()) host.append(":").append(behind);
  return host.append(address.substr(zone));
}

}  // namespace highwater::server
