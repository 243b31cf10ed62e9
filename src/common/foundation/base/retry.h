// The deadline, back-off and cancellation of one operation that repeats an attempt. It reads no clock and does not
// wait: a machine sets a timer, a coroutine calls Reactor::sleep_until(), and a thread uses io/linux/wait.h.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <utility>

#include "common/foundation/base/backoff.h"
#include "common/foundation/base/time.h"

namespace highwater {

class Retry {
 public:
  // The delay doubles from `first` up to `longest`. Equal values give a constant delay.
  struct Delays {
    Duration first;
    Duration longest;
  };

  // Any thread may cancel through the token's source. The object itself is not thread-safe.
  explicit Retry(Delays delays, Instant deadline = Instant::never(), std::stop_token cancellation = {})
      : delays_(delays), deadline_(deadline), cancellation_(std::move(cancellation)) {}

  // Counts a failure and returns the time of the next attempt, or nothing if that would be too late or is cancelled.
  std::optional<Instant> next_attempt(Instant now) {
    const Instant next = now + next_delay();
    return is_over(next) ? std::nullopt : std::optional(next);
  }
  // Counts a failure and returns its delay, whatever the deadline.
  Duration next_delay() {
    if (failures_ < INT32_MAX) ++failures_;
    return exponential_backoff(delays_.first, delays_.longest, failures_);
  }
  // After a success. The deadline stays.
  void reset() { failures_ = 0; }

  bool is_over(Instant now) const { return now >= deadline_ || cancellation_.stop_requested(); }
  std::int32_t failures() const { return failures_; }
  const std::stop_token& cancellation() const { return cancellation_; }

 private:
  Delays delays_;
  Instant deadline_;
  std::stop_token cancellation_;
  std::int32_t failures_ = 0;
};

}  // namespace highwater
