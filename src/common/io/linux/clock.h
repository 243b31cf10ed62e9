// The system's clocks. Reactor::now() is frozen for the turn; these are not.
#pragma once

#include <ctime>

#include "common/foundation/base/time.h"

namespace highwater::io {

// It never goes back.
inline Instant read_monotonic() {
  timespec at{};
  clock_gettime(CLOCK_MONOTONIC, &at);
  return {at.tv_sec * 1'000'000'000 + at.tv_nsec};
}

inline WallTime read_wall() {
  timespec at{};
  clock_gettime(CLOCK_REALTIME, &at);
  return {at.tv_sec * 1'000 + at.tv_nsec / 1'000'000};
}

}  // namespace highwater::io
