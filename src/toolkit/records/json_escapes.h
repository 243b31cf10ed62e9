// The escapes in the strings of a JSON text. Python writes "K\u00f6ln" by default, and Go "\u003cb\u003e".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::decoding {

enum class Escapes : std::uint8_t {
  of_visible,  // the result is equal JSON: quotes, backslashes, controls and marks of direction stay escaped
  all,         // for a search: also outside of strings, so that it can be repeated on JSON that was in a string
};

// Replaces escapes by their characters, and keeps all else. Nothing if there is none to replace, if the text does not
// begin like an object, an array or a string, or if the result must be JSON and an escape is malformed. It need not be
// valid otherwise: Python also writes NaN.
std::optional<std::string> unescape_json(std::string_view text, Escapes which);

}  // namespace highwater::decoding
