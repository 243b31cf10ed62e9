#include "common/io/linux/wait.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <optional>

#include "common/io/linux/clock.h"

namespace highwater::io {
namespace {

constexpr std::chrono::milliseconds century = std::chrono::years(100);

}  // namespace

Instant deadline_after(std::chrono::milliseconds time) {
  return read_monotonic() + Duration::from_ms(std::clamp(time, -century, century).count());
}

std::chrono::milliseconds time_until(Instant deadline) {
  return std::chrono::ceil<std::chrono::milliseconds>(
      std::chrono::nanoseconds((deadline - read_monotonic()).nanoseconds));
}

bool has_passed(Instant deadline) { return read_monotonic() >= deadline; }

bool wait_until(Instant time, const std::stop_token& cancellation) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any cancelled;
  // The steady clock is CLOCK_MONOTONIC.
  const std::chrono::steady_clock::time_point end(std::chrono::nanoseconds(time.nanoseconds));
  if (!has_passed(time)) cancelled.wait_until(lock, cancellation, end, [] { return false; });
  return !cancellation.stop_requested();
}

bool wait_to_retry(Retry& retry) {
  const std::optional<Instant> next = retry.next_attempt(read_monotonic());
  return next && wait_until(*next, retry.cancellation());
}

}  // namespace highwater::io
