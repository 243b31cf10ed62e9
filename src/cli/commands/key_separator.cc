#include "cli/commands/key_separator.h"

#include <charconv>
#include <cstdint>

namespace highwater::tools {

std::string unescape_separator(std::string_view text) {
  constexpr std::string_view letters = "tnr", meanings = "\t\n\r";
  std::string separator;
  while (!text.empty()) {
    std::uint8_t byte = 0;
    const std::string_view digits = text.starts_with("\\x") ? text.substr(2, 2) : "";
    const auto hex = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
    if (text.size() >= 2 && text[0] == '\\' && letters.contains(text[1])) {
      separator += meanings[letters.find(text[1])];
      text.remove_prefix(2);
    } else if (hex.ec == std::errc()) {
      separator += static_cast<char>(byte);
      text.remove_prefix(static_cast<std::size_t>(hex.ptr - text.data()));
    } else {
      separator += text[0];
      text.remove_prefix(1);
    }
  }
  return separator;
}

}  // namespace highwater::tools
