// The text of a script, however an editor has saved it.
#pragma once

#include <cstddef>
#include <iosfwd>
#include <string>

#include "common/foundation/base/result.h"

namespace highwater::sql {

inline constexpr std::size_t max_script_bytes = std::size_t{256} << 20;

// Reads UTF-8, with or without a mark. If every line ends in CRLF, the CRs are removed, also inside strings. The
// failure continues "Cannot read FILE: ".
Result<std::string> read_script(std::istream& file);

}  // namespace highwater::sql
