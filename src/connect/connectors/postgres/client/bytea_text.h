// PostgreSQL's output for bytea, with bytea_output=hex.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace highwater::connect::postgres {

// `digits` are in lower case, and follow the "\x".
inline std::string bytes_of_hex(std::string_view digits) {
  const auto digit = [](char letter) { return letter <= '9' ? letter - '0' : letter - 'a' + 10; };
  std::string bytes(digits.size() / 2, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i)
    bytes[i] = static_cast<char>((digit(digits[2 * i]) * 16) + digit(digits[(2 * i) + 1]));
  return bytes;
}

}  // namespace highwater::connect::postgres
