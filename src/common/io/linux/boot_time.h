// When this machine was started.
#pragma once

#include <ctime>

#include "common/foundation/base/time.h"
#include "common/io/linux/clock.h"

namespace highwater::io {

// By the clock as it is set now, and up to a second early.
inline WallTime read_boot_time() {
  timespec up{};
  clock_gettime(CLOCK_BOOTTIME, &up);
  return {read_wall().ms - (up.tv_sec + 1) * 1'000};
}

}  // namespace highwater::io
