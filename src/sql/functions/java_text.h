// Java's view of a string, on UTF-8: positions count UTF-16 units, and letters have Unicode's cases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace highwater::sql {

// Consumes one character of a text that is not empty. An invalid byte reads as U+FFFD.
std::uint32_t take_code_point(std::string_view& text);
std::string repair_utf8(std::string_view bytes);

std::size_t utf16_length(std::string_view text);
// Half a surrogate pair becomes '?', as when Java encodes it.
std::string utf16_substring(std::string_view text, std::size_t begin, std::size_t end);

enum class CharacterClass : std::uint8_t { upper, lower, digit, other };
CharacterClass classify_character(std::uint32_t point);
bool is_letter_or_digit(std::uint32_t point);
// Each character on its own, as the C library does: ß stays, and a final sigma is like any other.
enum class LetterCase : std::uint8_t { upper, lower };
std::uint32_t in_case(std::uint32_t point, LetterCase wanted);
std::string unicode_upper(std::string_view text);
std::string unicode_lower(std::string_view text);

// string_view::find() in linear time.
std::size_t find_bytes(std::string_view text, std::string_view part, std::size_t from = 0);

}  // namespace highwater::sql
