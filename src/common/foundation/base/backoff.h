// Exponential back-off, for those who count failures per item. A loop of attempts holds a Retry (retry.h).
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/foundation/base/random.h"
#include "common/foundation/base/time.h"

namespace highwater {

// The delay after `failures` consecutive failures: `initial`, doubled each time up to `longest`.
constexpr Duration exponential_backoff(Duration initial, Duration longest, std::int32_t failures) {
  Duration delay = std::min(initial, longest);
  for (std::int32_t i = 1; i < failures && delay > Duration{} && delay < longest; ++i)
    delay = delay > longest - delay ? longest : delay * 2;
  return delay;
}

// The same with 20 % jitter, so that clients do not retry in step (KIP-580).
constexpr Duration exponential_backoff(Duration initial, Duration longest, std::int32_t failures, Random& random) {
  return {exponential_backoff(initial, longest, failures).nanoseconds / 100 * random.between(80, 120)};
}

}  // namespace highwater
