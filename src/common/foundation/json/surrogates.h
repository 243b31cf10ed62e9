// RFC 8259 allows half of a surrogate pair in a string, as in "\ud83d", but UTF-8 has no form for it. Json holds it in
// the three bytes that its number would have, and dump() writes the escape again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace highwater {

struct UnicodeEscape {
  std::size_t offset = 0;  // of the backslash
  std::uint16_t unit = 0;
};

// The \uXXXX escapes in the strings of a JSON text that are not part of a surrogate pair.
std::vector<UnicodeEscape> unpaired_escapes(std::string_view json);

constexpr bool is_surrogate_unit(std::uint16_t unit) { return unit >> 11 == 0x1b; }

}  // namespace highwater
