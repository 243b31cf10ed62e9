// Gaps that a table sink finds in the old records of a topic, and which the worker must know too.
#pragma once

#include <string_view>

namespace highwater::connect {

inline constexpr std::string_view topic_gap = "topic";      // it was recreated, or got more partitions
inline constexpr std::string_view keyless_gap = "keyless";  // captured rows without a key were skipped
// The sink meets more such records while it catches up for a repair. They must not renew the gap that it is to close.
constexpr bool recurs_in_backlog(std::string_view cause) { return cause == topic_gap || cause == keyless_gap; }

// For a search index whose versions are offsets.
inline constexpr std::string_view moved_keys_advice =
    "A key that moves to another partition may get lower offsets, so its changes would be ignored, also in a new "
    "index. To continue, set write.method=upsert, which needs no versions. If the records come from a database source, "
    "then run `highwater connector verify --repair`";

}  // namespace highwater::connect
