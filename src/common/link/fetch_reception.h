// Hundreds of consumers in one service may all get a large response at the same moment, and a broker sends the first
// batch whole whatever the request's limits are. Near the service's memory limit, only a few such responses are
// received at a time. The others wait in their sockets. Any thread may call.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "common/foundation/base/reader_share.h"

namespace highwater::link {

class FetchReception {
 public:
  FetchReception() = default;
  FetchReception(const FetchReception&) = delete;
  FetchReception& operator=(const FetchReception&) = delete;
  ~FetchReception() { total -= bytes_; }

  static bool applies_to(std::size_t response_bytes) {
    return response_bytes > (32 << 10) && service_gauge().limit() != 0;
  }

  // Succeeds if no other response is being received, so the wait depends on the network alone.
  bool try_begin(std::size_t response_bytes) {
    const MemoryGauge& gauge = service_gauge();
    const std::int64_t others = total;
    if (others > gauge.limit() / 32 && gauge.has_reached(MemoryPressure::shrink_caches, others)) return false;
    total += bytes_ = static_cast<std::int64_t>(response_bytes);
    return true;
  }

 private:
  static inline constinit std::atomic<std::int64_t> total = 0;

  std::int64_t bytes_ = 0;
};

}  // namespace highwater::link
