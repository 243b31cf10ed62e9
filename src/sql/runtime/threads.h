// Timed waits and clocks.
#pragma once

#include <highwater/client.h>

#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace highwater::sql {

class StopSignal {
 public:
  void stop();
  // Returns true as soon as stop() was called, and false after the limit.
  bool wait(kafka::Milliseconds limit);

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopped_ = false;
};

class Deadline {
 public:
  explicit Deadline(kafka::Milliseconds delay);
  kafka::Milliseconds remaining() const;
  bool has_passed() const { return remaining().count() <= 0; }

 private:
  kafka::Milliseconds time_;  // of the monotonic clock
};

// Since 1970.
std::int64_t now_ms();

}  // namespace highwater::sql
