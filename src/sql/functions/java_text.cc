#include "sql/functions/java_text.h"

#include <clocale>
#include <cstring>
#include <cwctype>

#include "common/foundation/base/utf8.h"

namespace highwater::sql {
namespace {

locale_t unicode_locale() {
  static locale_t locale = [] {
    locale_t unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    return unicode != nullptr ? unicode : ::newlocale(LC_CTYPE_MASK, "C", nullptr);
  }();
  return locale;
}

bool is_ascii(std::string_view text) {
  unsigned char bits = 0;
  for (const char byte : text) bits |= static_cast<unsigned char>(byte);
  return bits < 0x80;
}

bool is_cased(std::uint32_t point) { return classify_character(point) <= CharacterClass::lower; }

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
  if (::iswupper_l(point, unicode_locale()) != 0) return CharacterClass::upper;
  if (::iswlower_l(point, unicode_locale()) != 0) return CharacterClass::lower;
  return point >= '0' && point <= '9' ? CharacterClass::digit : CharacterClass::other;
}

bool is_letter_or_digit(std::uint32_t point) { return ::iswalnum_l(point, unicode_locale()) != 0; }

std::uint32_t in_case(std::uint32_t point, LetterCase wanted) {
  return wanted == LetterCase::upper ? ::towupper_l(point, unicode_locale()) : ::towlower_l(point, unicode_locale());
}

std::string unicode_upper(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::uint32_t point = take_code_point(text);
    if (point < 0x80) {
      out += static_cast<char>(point >= 'a' && point <= 'z' ? point - 32 : point);
    } else if (point == U'ß') {
      out += "SS";
    } else {
      append_utf8(out, ::towupper_l(point, unicode_locale()));
    }
  }
  return out;
}

std::string unicode_lower(std::string_view text) {
  std::string out;
  for (std::uint32_t previous = 0; !text.empty();) {
    const std::uint32_t point = take_code_point(text);
    if (point < 0x80) {
      out += static_cast<char>(point >= 'A' && point <= 'Z' ? point + 32 : point);
    } else if (point == U'Σ' && is_cased(previous) && !is_cased(first_code_point(text).value_or(CodePoint()).value)) {
      out += "ς";
    } else if (point == U'İ') {
      out += "i\u0307";
    } else {
      append_utf8(out, ::towlower_l(point, unicode_locale()));
    }
    previous = point;
  }
  return out;
}

std::size_t find_bytes(std::string_view text, std::string_view part, std::size_t from) {
  if (from + part.size() > text.size()) return std::string_view::npos;
  if (part.empty()) return from;
  const void* found = ::memmem(text.data() + from, text.size() - from, part.data(), part.size());
  return found == nullptr ? std::string_view::npos
                          : static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

}  // namespace highwater::sql
