// Letter case and UTF-16, from libunistring. Nothing depends on the locale.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace highwater::unicode {

// The full mappings, as in Java: a letter may become several, or depend on its neighbours.
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);

// The simple mapping, by which databases compare names.
std::uint32_t lower_letter(std::uint32_t point);

// The units that Java counts and hashes. Each byte that is not UTF-8 becomes U+FFFD.
std::u16string to_utf16(std::string_view text);

}  // namespace highwater::unicode
