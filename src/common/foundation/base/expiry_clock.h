// The wall time for everything that is removed because of its age. When a wall clock jumps ahead by mistake (a wrong
// answer of a time server, a hypervisor), everything looks old, and what is removed then is lost. So this clock ignores
// a jump ahead until the wall clock has stayed there for an hour.
//
//   the wall clock jumps               this clock
//   ahead, and back within the hour    ignores both jumps
//   ahead, and stays there             follows after an hour, also when a suspended machine woke up
//   ahead several times                begins the hour anew with each jump
//   back                               follows at once: that removes nothing too early
//   ahead by up to a minute            follows at once: time servers correct clocks by that much
//
// Pure: the reactor passes in both clocks in every turn.
#pragma once

#include <cstdint>

#include "common/foundation/base/time.h"

namespace highwater {

class ExpiryClock {
 public:
  static constexpr Duration trial = Duration::from_seconds(3600);
  static constexpr std::int64_t jump_min_ms = 60'000;

  // Begins as if the wall clock had just jumped ahead by `doubted_ms`.
  ExpiryClock(Instant now, WallTime wall, std::int64_t doubted_ms = 0)
      : believed_ms_(ahead_ms(now, wall) - doubted_ms), lowest_ms_(ahead_ms(now, wall)), since_(now) {}

  // At most `wall`. Moments come in their order.
  WallTime at(Instant now, WallTime wall);

 private:
  static std::int64_t ahead_ms(Instant now, WallTime wall) { return wall.ms - (now - Instant{}).ms(); }

  // By how much the wall clock is ahead of the monotonic one.
  std::int64_t believed_ms_;
  std::int64_t lowest_ms_;  // since `since_`
  Instant since_;
};

}  // namespace highwater
