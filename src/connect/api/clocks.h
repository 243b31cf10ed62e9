// The system's clocks as numbers.
#pragma once

#include "connect/api/results.h"

namespace highwater::connect {

inline std::int64_t monotonic_ms() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}
inline std::int64_t wall_clock_us() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}
inline std::int64_t wall_clock_ms() { return wall_clock_us() / 1000; }

}  // namespace highwater::connect
