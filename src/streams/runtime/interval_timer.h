// The deadline of periodic work that is due only while there is something to do. Times are milliseconds. Pure.
#pragma once

#include <cstdint>
#include <optional>

namespace highwater::streams {

class IntervalTimer {
 public:
  IntervalTimer(std::int64_t interval, std::int64_t now) : interval_(interval), last_(now) {}

  // The deadline is the next tick, as if the timer had run all the time.
  void arm(std::int64_t now) {
    if (!due_) due_ = interval_ == 0 ? now : now + interval_ - (now - last_) % interval_;
  }
  // The work was done.
  void reset(std::int64_t now) {
    last_ = now;
    due_.reset();
  }
  bool is_due(std::int64_t now) const { return due_ && *due_ <= now; }
  std::optional<std::int64_t> due() const { return due_; }

 private:
  std::int64_t interval_;
  std::int64_t last_;
  std::optional<std::int64_t> due_;
};

}  // namespace highwater::streams
