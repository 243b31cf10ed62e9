// ISO 8601 durations of the form PnDTnHnMn.nS, as java.time.Duration reads them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace highwater {

// Milliseconds, possibly negative. Returns nothing for other text and beyond 2^62 ms.
std::optional<std::int64_t> parse_iso_duration(std::string_view text);

}  // namespace highwater
