// Times as people type them.
#pragma once

#include <cstdint>
#include <string_view>

#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// "2026-01-31T12:00:00.000" in UTC, or with `Z` or an offset as +01:00 behind it: milliseconds since 1970.
Outcome<std::int64_t> parse_datetime(std::string_view text);
// ISO 8601 as Java's Duration reads it, "PT1H30M", "-P2D": milliseconds.
Outcome<std::int64_t> parse_duration(std::string_view text);

}  // namespace highwater::tools
