#include "sql/functions/java_text.h"

#include <absl/strings/ascii.h>
#include <unicase.h>
#include <unictype.h>

#include <cstring>

#include "common/foundation/base/unicode.h"
#include "common/foundation/base/utf8.h"

namespace highwater::sql {
namespace {

bool is_ascii(std::string_view text) {
  unsigned char bits = 0;
  for (const char byte : text) bits |= static_cast<unsigned char>(byte);
  return bits < 0x80;
}

}  // namespace

std::uint32_t take_code_point(std::string_view& text) {
  CodePoint point{.value = static_cast<unsigned char>(text[0]), .bytes = 1};
  if (point.value >= 0x80) point = first_code_point(text).value_or(CodePoint{.value = 0xFFFD, .bytes = 1});
  text.remove_prefix(point.bytes);
  return point.value;
}

std::string repair_utf8(std::string_view bytes) {
  if (is_utf8(bytes)) return std::string(bytes);
  std::string out;
  while (!bytes.empty()) append_utf8(out, take_code_point(bytes));
  return out;
}

std::size_t utf16_length(std::string_view text) {
  if (is_ascii(text)) return text.size();
  std::size_t units = 0;
  while (!text.empty()) units += take_code_point(text) > 0xFFFF ? 2U : 1U;
  return units;
}

std::string utf16_substring(std::string_view text, std::size_t begin, std::size_t end) {
  if (begin <= end && end <= text.size() && is_ascii(text.substr(0, end)))
    return std::string(text.substr(begin, end - begin));
  std::string out;
  for (std::size_t at = 0; !text.empty() && at < end && begin < end;) {
    const std::uint32_t point = take_code_point(text);
    const std::size_t next = at + (point > 0xFFFF ? 2 : 1);
    if (next > begin) append_utf8(out, at >= begin && next <= end ? point : '?');
    at = next;
  }
  return out;
}

CharacterClass classify_character(std::uint32_t point) {
  if (uc_is_upper(point)) return CharacterClass::upper;
  if (uc_is_lower(point)) return CharacterClass::lower;
  return point >= '0' && point <= '9' ? CharacterClass::digit : CharacterClass::other;
}

bool is_letter_or_digit(std::uint32_t point) { return uc_is_alnum(point); }

std::uint32_t in_case(std::uint32_t point, LetterCase wanted) {
  return wanted == LetterCase::upper ? uc_toupper(point) : uc_tolower(point);
}

std::string unicode_upper(std::string_view text) {
  return is_ascii(text) ? absl::AsciiStrToUpper({text.data(), text.size()}) : unicode::to_upper(text);
}

std::string unicode_lower(std::string_view text) {
  return is_ascii(text) ? absl::AsciiStrToLower({text.data(), text.size()}) : unicode::to_lower(text);
}

std::size_t find_bytes(std::string_view text, std::string_view part, std::size_t from) {
  if (from + part.size() > text.size()) return std::string_view::npos;
  if (part.empty()) return from;
  const void* found = ::memmem(text.data() + from, text.size() - from, part.data(), part.size());
  return found == nullptr ? std::string_view::npos
                          : static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

}  // namespace highwater::sql
