// What the parsers and writers of database values share: prefixes, digits, hexadecimal text and byte order.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::connect {

inline bool skip_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}
inline bool skip_prefix(std::string_view& text, char letter) { return skip_prefix(text, {&letter, 1}); }

// Takes one to `most` digits, or returns -1.
inline int take_digits(std::string_view& text, std::size_t most = 9) {
  int number = 0;
  std::size_t count = 0;
  for (; count < std::min(most, text.size()) && text[count] >= '0' && text[count] <= '9'; ++count)
    number = (number * 10) + (text[count] - '0');
  text.remove_prefix(count);
  return count == 0 ? -1 : number;
}

// Takes a point and up to `digits` digits, as a count of units of the last one. 0 without a point, -1 without digits.
inline int take_fraction(std::string_view& text, std::size_t digits) {
  if (!skip_prefix(text, '.')) return 0;
  const std::size_t before = text.size();
  int fraction = take_digits(text, digits);
  for (std::size_t taken = before - text.size(); fraction > 0 && taken < digits; ++taken) fraction *= 10;
  return fraction;
}

inline void append_hex(std::string& out, std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::size_t at = out.size();
  out.resize(at + (2 * bytes.size()));
  for (const char byte : bytes) {
    out[at++] = digits[static_cast<unsigned char>(byte) >> 4];
    out[at++] = digits[static_cast<unsigned char>(byte) & 15];
  }
}

inline std::optional<std::string> bytes_of_hex(std::string_view digits) {
  if (digits.size() % 2 != 0) return std::nullopt;
  const auto value_of = [](int digit) {
    if (digit >= '0' && digit <= '9') return digit - '0';
    return (digit | 0x20) >= 'a' && (digit | 0x20) <= 'f' ? (digit | 0x20) - 'a' + 10 : -1;
  };
  std::string bytes(digits.size() / 2, '\0');
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    const int high = value_of(digits[2 * at]), low = value_of(digits[(2 * at) + 1]);
    if (high < 0 || low < 0) return std::nullopt;
    bytes[at] = static_cast<char>((high * 16) + low);
  }
  return bytes;
}

// The 16 bytes of a UUID with its four dashes.
inline std::optional<std::string> bytes_of_uuid(std::string text) {
  if (text.size() != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-') return std::nullopt;
  return std::erase(text, '-') == 4 ? bytes_of_hex(text) : std::nullopt;
}

inline std::string uuid_text_of(std::string_view bytes) {
  std::string text;
  append_hex(text, bytes);
  for (const std::size_t at : {8U, 13U, 18U, 23U})
    if (at < text.size()) text.insert(at, 1, '-');
  return text;
}

// As an element of PostgreSQL's array or hstore.
inline void append_element_text(std::string& out, std::string_view text) {
  out += '"';
  for (const char letter : text) {
    if (letter == '"' || letter == '\\') out += '\\';
    out += letter;
  }
  out += '"';
}

inline void append_little_endian(std::string& out, std::uint64_t number, int bytes) {
  for (; bytes > 0; --bytes, number >>= 8U) out += static_cast<char>(number);
}

// Of up to 8 bytes.
inline std::uint64_t read_big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8U | static_cast<unsigned char>(byte);
  return number;
}

}  // namespace highwater::connect
