#include "common/foundation/json/surrogates.h"

#include <algorithm>
#include <charconv>
#include <optional>

namespace highwater {
namespace {

constexpr std::size_t escape_bytes = 6;

std::optional<std::uint16_t> escape_at(std::string_view json, std::size_t at) {
  if (json.size() < at + escape_bytes || json.substr(at, 2) != "\\u") return std::nullopt;
  const char* const end = json.data() + at + escape_bytes;
  std::uint16_t unit = 0;
  return std::from_chars(end - 4, end, unit, 16).ptr == end ? std::optional(unit) : std::nullopt;
}

// The offset of the last byte of the comment that starts at `at`, or `at` without one.
std::size_t skip_comment(std::string_view json, std::size_t at) {
  if (json.substr(at, 2) == "//") return std::min(json.find_first_of("\r\n", at), json.size());
  if (json.substr(at, 2) == "/*") return std::min(json.find("*/", at + 2), json.size()) + 1;
  return at;
}

}  // namespace

std::vector<UnicodeEscape> unpaired_escapes(std::string_view json) {
  std::vector<UnicodeEscape> found;
  bool is_in_string = false;
  for (std::size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '"') is_in_string = !is_in_string;
    if (!is_in_string && json[at] == '/') {
      at = skip_comment(json, at);
    } else if (is_in_string && json[at] == '\\') {
      const auto unit = escape_at(json, at);
      const bool is_pair = unit && *unit >> 10 == 0x36 && escape_at(json, at + escape_bytes).value_or(0) >> 10 == 0x37;
      if (unit && !is_pair) found.push_back({at, *unit});
      at += is_pair ? escape_bytes + 1 : 1;
    }
  }
  return found;
}

}  // namespace highwater
