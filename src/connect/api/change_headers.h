// Headers by which a sink's transform hands parts of a change event to the connector. They never reach Kafka.
#pragma once

#include <string_view>

namespace highwater::connect {

// The row before an update.
inline constexpr std::string_view old_row_header = "__highwater.before";

}  // namespace highwater::connect
