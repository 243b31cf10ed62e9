#include "common/foundation/base/expiry_clock.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/planted.h"

namespace highwater {

WallTime ExpiryClock::at(Instant now, WallTime wall) {
  const std::int64_t ahead = ahead_ms(now, wall);
  if (ahead > lowest_ms_ + jump_min_ms) {
    lowest_ms_ = ahead;
    since_ = now;
  }
  lowest_ms_ = std::min(lowest_ms_, ahead);
  if (now - since_ >= trial || HW_PLANTED("jump_ahead_believed")) {
    believed_ms_ = std::exchange(lowest_ms_, ahead);
    since_ = now;
  }
  return ahead > believed_ms_ + jump_min_ms ? WallTime{wall.ms - (ahead - believed_ms_)} : wall;
}

}  // namespace highwater
