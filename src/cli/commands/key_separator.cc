#include "cli/commands/key_separator.h"

#include <charconv>
#include <cstdint>

namespace highwater::tools {

std::string unescape_separator(std::string_view text) {
  constexpr std::string_view letters = "tnr\\", meanings = "\t\n\r\\";
  std::string separator;
  while (!text.empty()) {
    std::uint8_t byte = 0;
    if (text.size() >= 2 && text[0] == '\\' && letters.contains(text[1])) {
      separator += meanings[letters.find(text[1])];
      text.remove_prefix(2);
    } else if (text.size() >= 4 && text.starts_with("\\x") &&
               std::from_chars(text.data() + 2, text.data() + 4, byte, 16).ptr == text.data() + 4) {
      separator += static_cast<char>(byte);
      text.remove_prefix(4);
    } else {
      separator += text[0];
      text.remove_prefix(1);
    }
  }
  return separator;
}

}  // namespace highwater::tools
