// How many bytes of reads may be in flight on one disk, from the rate at which it has delivered them lately. A sync may
// have to wait for all of them, so they take the disk less than 5 ms. A slow disk gets no window: one read at a time
// already uses its whole rate. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/foundation/base/time.h"

namespace highwater::engine {

class ReadWindow {
 public:
  static constexpr std::uint64_t bytes_max = 4 << 20;

  std::uint64_t bytes() const {
    const double above_slow = std::max(0.0, (delivered_bytes_ / busy_ms_) - slow_bytes_per_ms);
    return std::min(static_cast<std::uint64_t>(above_slow * queue_ms), bytes_max);
  }

  // A read has ended, `busy` after the previous one, or after its own start if the disk was idle then.
  void note(std::uint64_t delivered_bytes, Duration busy) {
    delivered_bytes_ += static_cast<double>(delivered_bytes);
    busy_ms_ += static_cast<double>(busy.nanoseconds) / 1e6;
    if (busy_ms_ <= remembered_ms) return;
    delivered_bytes_ *= remembered_ms / busy_ms_;
    busy_ms_ = remembered_ms;
  }

 private:
  static constexpr double slow_bytes_per_ms = 150'000;
  static constexpr double queue_ms = 5;
  static constexpr double remembered_ms = 50;

  double delivered_bytes_ = 0;
  double busy_ms_ = 10;  // so that a few quick reads open no window
};

}  // namespace highwater::engine
