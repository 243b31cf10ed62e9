// How near a process is to its memory limit. io::MemoryGovernor measures the real total many times a second. Counted
// state (counted.h) takes effect at once, so it cannot outgrow the limit between two measurements. Any thread may call.
#pragma once

#include <atomic>
#include <cstdint>

#include "common/foundation/base/counted.h"

namespace highwater {

// Each level includes the measures of those before it. What frees memory goes on at every level.
enum class MemoryPressure : std::uint8_t {
  none,
  shrink_caches,
  evict_idle,  // state that its client can do without, or that can be read again
  throttle,    // readers and writers take turns in smaller pools
  refuse_new,  // lasting state, with a retriable error
  exhausted    // members, connections and work in flight cannot grow either
};

class MemoryGauge {
 public:
  // Without a limit, there is never any pressure.
  constexpr MemoryGauge() = default;
  constexpr explicit MemoryGauge(std::int64_t limit) : limit_(limit) {}

  // For components that no governor watches, as in most tests.
  static const MemoryGauge& unlimited() {
    static constinit const MemoryGauge gauge;
    return gauge;
  }

  void record_total(std::int64_t bytes) { uncounted_.store(bytes - all_counted_bytes(), std::memory_order_relaxed); }

  std::int64_t limit() const { return limit_; }  // 0: none
  std::int64_t used() const { return uncounted_.load(std::memory_order_relaxed) + all_counted_bytes(); }
  // The bytes at which a level begins. The rest is for what arrives between two measurements.
  std::int64_t threshold(MemoryPressure level) const {
    constexpr std::int64_t percents[] = {0, 60, 65, 72, 80, 88};
    return limit_ / 100 * percents[std::to_underlying(level)];
  }
  // Whether the process is at this level, or would be with `more` bytes.
  bool has_reached(MemoryPressure level, std::int64_t more = 0) const {
    return limit_ != 0 && used() + more >= threshold(level);
  }
  MemoryPressure pressure() const {
    using enum MemoryPressure;
    for (const MemoryPressure level : {exhausted, refuse_new, throttle, evict_idle, shrink_caches})
      if (has_reached(level)) return level;
    return none;
  }

 private:
  std::int64_t limit_ = 0;
  std::atomic<std::int64_t> uncounted_ = 0;
};

}  // namespace highwater
