// Estimates when a disk will be full, from its free space in the last hour. Pure.
//
// Retention makes the free space rise and fall. So the trend of a window is the fall from the lowest value in its older
// half to the lowest in its newer half, which is zero in a steady state.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "common/foundation/base/time.h"

namespace highwater::replica {

class FillForecast {
 public:
  struct Estimate {
    std::optional<Duration> time_left;  // nothing if the free space is not falling
    // The trend has lasted for at least a sixth of the time that is left, which is then less than seven hours.
    bool is_soon = false;
  };

  // `now` never falls, and `free_bytes` is positive.
  Estimate add(Instant now, std::int64_t free_bytes);

 private:
  struct Point {
    Instant time;
    std::int64_t free_bytes = 0;
  };
  Estimate estimate_in(Duration window, const Point& newest) const;

  std::deque<Point> points_;  // oldest first; at least a second apart, and within the longest window
};

}  // namespace highwater::replica
