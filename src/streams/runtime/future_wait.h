// Limits how long a record that is ahead of the wall clock waits for other inputs, which may never reach its time. It
// waits on while they catch up, because it would close the windows of their old records. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "streams/state/encoding.h"

namespace highwater::streams {

class FutureWait {
 public:
  struct Times {
    std::int64_t waiting = -1;    // the highest event time of a record that is next in its input
    std::int64_t processed = -1;  // of the last record
    std::int64_t wall_clock = 0;
  };

  // Call it regularly. Returns true once, when the wait ends.
  bool expire(const Times& times, std::int64_t now, std::int64_t timeout_ms) {
    if (has_ended()) {
      horizon_ = times.wall_clock;
      return false;
    }
    if (timeout_ms == 0 || times.waiting <= times.wall_clock) {
      restart();
      return false;
    }
    if (since_ && now - *since_ < timeout_ms) return false;
    const std::int64_t advance = times.processed - processed_;
    if (since_ && advance > 0 && advance <= catch_up_speed * (now - *since_)) horizon_ = times.wall_clock;
    since_ = now;
    processed_ = times.processed;
    return has_ended();
  }
  void restart() { since_.reset(); }

  // It stays so, or each further record from the future would add a timeout.
  bool has_ended() const { return horizon_ != max_time; }
  // The time by which to order a record.
  std::int64_t order_of(std::int64_t time) const { return time > horizon_ ? -1 : time; }

 private:
  static constexpr std::int64_t catch_up_speed = 2;  // event time per real time

  std::optional<std::int64_t> since_;
  std::int64_t processed_ = -1;  // at since_
  std::int64_t horizon_ = max_time;
};

}  // namespace highwater::streams
