// ASCII text operations that the parsers of this module share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/text.h"  // IWYU pragma: export

namespace highwater::sasl {

// Returns at least one part and at most `parts_max`; the last one holds the rest.
std::vector<std::string_view> split(std::string_view text, char separator, std::size_t parts_max = SIZE_MAX);
// Removes `prefix` from `text`. Returns false, and changes nothing, if it is not there.
bool consume(std::string_view& text, std::string_view prefix);
std::string upper_case(std::string_view text);
// A peer's text for a log line: quoted, escaped and cut.
std::string excerpt(std::string_view text);

constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }

}  // namespace highwater::sasl
