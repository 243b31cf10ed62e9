// The values of PostgreSQL's inet and cidr, which rows hold as text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::sql {

struct NetworkAddress {
  enum class Prefix : std::uint8_t { always, unless_whole };

  std::string bytes;  // 4 or 16
  std::size_t prefix_bits = 0;

  // Without the abbreviations of networks, such as 10/8.
  static std::optional<NetworkAddress> parse(std::string_view text);
  std::string text(Prefix shown) const;
  // A '0' or '1' for each bit.
  std::string bits() const;
};

}  // namespace highwater::sql
