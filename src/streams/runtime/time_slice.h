// Limits how long one task processes records without a break. With slow operators, a whole batch would outlast
// transaction.timeout.ms or max.poll.interval.ms at every attempt, and nothing would ever be committed.
#pragma once

#include <algorithm>
#include <cstdint>

namespace highwater::streams {

class TimeSlice {
 public:
  using ReadClock = std::int64_t (*)();

  TimeSlice(ReadClock now_ms, std::int64_t length_ms) : now_ms_(now_ms), last_(now_ms()), end_(last_ + length_ms) {}

  // Call it after each record. The faster the records are, the fewer calls read the clock.
  bool is_over() {
    if (--until_reading_ > 0) return false;
    const std::int64_t now = now_ms_();
    until_reading_ = stride_ = now == last_ ? std::min(2 * stride_, max_stride) : 1;
    last_ = now;
    return has_ended();
  }
  // As of the last reading.
  bool has_ended() const { return last_ >= end_; }

 private:
  static constexpr int max_stride = 32;

  ReadClock now_ms_;
  std::int64_t last_;
  std::int64_t end_;
  int stride_ = 1;
  int until_reading_ = 1;
};

}  // namespace highwater::streams
