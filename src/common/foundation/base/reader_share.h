// The budget that the queries and tasks of a service process share for the records that they hold. Each reads through
// a consumer, so a quarter of the limit is divided evenly among the open consumers. A reader that needs more takes a
// turn (client/consumer/read_turn.h). A program that only uses the client library has no governor, and no such limit.
// Any thread may call.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "common/foundation/base/memory_gauge.h"

namespace highwater {

// A service process points it to its governor's gauge.
inline constinit std::atomic<const MemoryGauge*> service_memory = nullptr;

inline const MemoryGauge& service_gauge() {
  const MemoryGauge* const gauge = service_memory.load(std::memory_order_acquire);
  return gauge != nullptr ? *gauge : MemoryGauge::unlimited();
}

// Whether memory that only saves work should be given up. That begins well before readers have to wait.
inline bool is_spare_memory_used() {
  const MemoryGauge& gauge = service_gauge();
  return gauge.limit() != 0 && gauge.used() >= gauge.limit() / 5 * 2;
}

// Stands for one consumer.
class ReaderShare {
 public:
  ReaderShare() { ++readers; }
  ReaderShare(const ReaderShare&) = delete;
  ReaderShare& operator=(const ReaderShare&) = delete;
  ~ReaderShare() { --readers; }

  // `preferred`, but at most one reader's share divided by `parts`. The share is halved under memory pressure.
  static std::size_t fit(std::size_t preferred, std::int64_t parts) {
    constexpr std::int64_t bytes_min = 64 << 10;
    const MemoryGauge& gauge = service_gauge();
    if (gauge.limit() == 0) return preferred;
    const std::int64_t budget = gauge.limit() / (gauge.has_reached(MemoryPressure::shrink_caches) ? 8 : 4);
    const std::int64_t share = budget / std::max<std::int64_t>(readers.load(std::memory_order_relaxed), 1) / parts;
    return std::min(preferred, static_cast<std::size_t>(std::max(share, bytes_min)));
  }
  // For a buffer that its owner can empty at any time. It may use more than a share while memory is spare.
  static std::size_t fit_buffer(std::size_t preferred) {
    return is_spare_memory_used() ? fit(preferred, 1) : preferred;
  }

 private:
  static inline constinit std::atomic<std::int64_t> readers = 0;
};

}  // namespace highwater
