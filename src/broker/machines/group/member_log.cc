#include "broker/machines/group/member_log.h"

#include <fmt/format.h>

namespace highwater::group {

std::string LogText::one_line() const {
  std::string line;
  for (const char character : fmt::vformat(format, args)) {
    if (line.size() >= log_line_bytes_max) return line + "...";
    const auto byte = static_cast<unsigned char>(character);
    if (byte >= 0x20 && byte != 0x7F) {
      line += character;
    } else {
      line += fmt::format("\\x{:02x}", byte);
    }
  }
  return line;
}

}  // namespace highwater::group
