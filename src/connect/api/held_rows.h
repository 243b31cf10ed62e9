// How much a task may hold of rows that it cannot pass on yet, such as changes that wait for a parent or for a commit.
#pragma once

#include <cstddef>
#include <string_view>

#include "common/foundation/base/reader_share.h"

namespace highwater::connect {

// A task that can stop reading does that well before another one has to give up its rows.
enum class WhenFull : bool { waits, gives_up };

inline std::size_t held_bytes_max(WhenFull task) {
  const MemoryPressure level = task == WhenFull::waits ? MemoryPressure::throttle : MemoryPressure::exhausted;
  return std::size_t{service_gauge().has_reached(level) ? 2U : 64U} << 20;
}

inline constexpr std::string_view held_bytes_text = "64 MiB (2 MiB near the worker's memory limit)";

}  // namespace highwater::connect
