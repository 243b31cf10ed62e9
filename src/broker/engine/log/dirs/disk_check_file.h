// The file that each core writes, syncs and removes in a log directory to test its disk.
#pragma once

#include <string_view>

namespace highwater::engine {

inline constexpr std::string_view disk_check_prefix = "highwater-disk-check-";  // the core follows

}  // namespace highwater::engine
