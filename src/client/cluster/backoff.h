// Exponential backoff with 20 % jitter, so that clients do not retry in step (KIP-580).
#pragma once

#include <algorithm>
#include <cstdint>

#include "foundation/base/random.h"
#include "foundation/base/time.h"

namespace highwater::client {

// The delay after `failures` consecutive failures.
inline Duration exponential_backoff(Duration initial, Duration longest, std::int32_t failures, Random& random) {
  Duration delay = initial;
  for (std::int32_t i = 1; i < failures && delay > Duration{} && delay < longest; ++i) delay = delay * 2;
  return {std::min(delay, longest).nanoseconds / 100 * random.between(80, 120)};
}

}  // namespace highwater::client
