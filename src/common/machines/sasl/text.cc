#include "common/machines/sasl/text.h"

#include <absl/strings/ascii.h>

#include "common/foundation/base/utf8.h"

namespace highwater::sasl {

std::vector<std::string_view> split(std::string_view text, char separator, std::size_t parts_max) {
  std::vector<std::string_view> parts;
  while (parts.size() + 1 < parts_max) {
    const std::size_t end = text.find(separator);
    if (end == std::string_view::npos) break;
    parts.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  parts.push_back(text);
  return parts;
}

bool consume(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::string upper_case(std::string_view text) { return absl::AsciiStrToUpper({text.data(), text.size()}); }

std::string excerpt(std::string_view text) {
  constexpr std::size_t bytes_max = 128;
  return "'" + printable(text.substr(0, bytes_max)) + (text.size() > bytes_max ? "...'" : "'");
}

}  // namespace highwater::sasl
