// PostgreSQL's view of a string: positions count characters, not UTF-16 units.
#pragma once

#include "sql/functions/scalar.h"

namespace highwater::sql {

std::int32_t character_count(std::string_view text);
enum class TrimmedEnd : std::uint8_t { leading, trailing, both };
// Removes the characters of the second argument, or else blanks, from the first one.
Value trim_characters(const Call& call, TrimmedEnd end);

}  // namespace highwater::sql
