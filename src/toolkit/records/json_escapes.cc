#include "toolkit/records/json_escapes.h"

#include <charconv>

#include "common/foundation/base/utf8.h"

namespace highwater::decoding {
namespace {

constexpr std::size_t unit_escape_bytes = 6;

std::optional<std::uint32_t> first_unit(std::string_view text) {
  if (text.size() < unit_escape_bytes || !text.starts_with("\\u")) return std::nullopt;
  const char* const end = text.data() + unit_escape_bytes;
  std::uint32_t unit = 0;
  return std::from_chars(end - 4, end, unit, 16).ptr == end ? std::optional(unit) : std::nullopt;
}

// `text` begins with a backslash. Half of a surrogate pair is returned as it is.
std::optional<CodePoint> first_escape(std::string_view text) {
  constexpr std::string_view names = "\"\\/bfnrt", characters = "\"\\/\b\f\n\r\t";
  if (text.size() > 1 && names.contains(text[1]))
    return CodePoint{static_cast<std::uint8_t>(characters[names.find(text[1])]), 2};
  const auto unit = first_unit(text);
  if (!unit) return std::nullopt;
  const std::uint32_t low = first_unit(text.substr(unit_escape_bytes)).value_or(0);
  if (*unit >> 10 != 0x36 || low >> 10 != 0x37) return CodePoint{*unit, unit_escape_bytes};
  return CodePoint{0x10000 + ((*unit & 0x3ff) << 10) + (low & 0x3ff), 2 * unit_escape_bytes};
}

bool is_replaced(std::uint32_t point, Escapes which) {
  const auto is_in = [point](std::uint32_t first, std::uint32_t last) { return point >= first && point <= last; };
  if (is_in(0xd800, 0xdfff)) return false;
  const bool is_control = point < ' ' || is_in(0x7f, 0x9f);
  const bool changes_layout = point == 0x61c || is_in(0x200e, 0x200f) || is_in(0x2028, 0x202e) || is_in(0x2066, 0x2069);
  return which == Escapes::all || !(is_control || changes_layout || point == '"' || point == '\\');
}

}  // namespace

std::optional<std::string> unescape_json(std::string_view text, Escapes which) {
  constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";
  const std::size_t first = text.find_first_not_of(" \t\r\n", text.starts_with(utf8_mark) ? utf8_mark.size() : 0);
  if (first == std::string_view::npos || !std::string_view("{[\"").contains(text[first]) || !text.contains('\\'))
    return std::nullopt;
  std::string result;
  std::size_t copied = 0;
  bool is_in_string = false;
  for (std::size_t at = first; at < text.size(); ++at) {
    if (text[at] == '"') is_in_string = !is_in_string;
    if (text[at] != '\\') continue;
    const auto escape = is_in_string || which == Escapes::all ? first_escape(text.substr(at)) : std::nullopt;
    if (!escape && which == Escapes::of_visible) return std::nullopt;
    if (!escape) continue;
    if (is_replaced(escape->value, which)) {
      result.append(text, copied, at - copied);
      append_utf8(result, escape->value);
      copied = at + escape->bytes;
    }
    at += escape->bytes - 1;
  }
  if (copied == 0) return std::nullopt;
  result.append(text, copied);
  return result;
}

}  // namespace highwater::decoding
