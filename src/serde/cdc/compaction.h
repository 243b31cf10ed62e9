// What the writers and readers of a captured table's topic know about its compaction; see docs/dev/decisions/0047.
#pragma once

#include <string_view>

namespace highwater::cdc {

// On a record that has no key in Debezium's format. Its key's bytes are only there because the topic is compacted.
inline constexpr std::string_view no_key_header = "__highwater.key.none";

// For how long the topic keeps every event. If the topic itself has this setting, the source also removes the records
// before a truncate event of that age, so a later start of the topic means no loss of rows.
inline constexpr char history_setting[] = "min.compaction.lag.ms";

}  // namespace highwater::cdc
