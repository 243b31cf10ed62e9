// Deadlines and waits on the monotonic clock, for threads that may block. A cancellation ends a wait at once. A step
// of the client library's pool puts a kafka::BlockingScope around a wait.
#pragma once

#include <chrono>
#include <stop_token>

#include "common/foundation/base/retry.h"
#include "common/foundation/base/time.h"

namespace highwater::io {

// `time` counts as at most a century, in either direction.
Instant deadline_after(std::chrono::milliseconds time);
// Rounded up, so it is positive exactly until the deadline.
std::chrono::milliseconds time_until(Instant deadline);
bool has_passed(Instant deadline);

// Returns false if it is cancelled.
bool wait_until(Instant time, const std::stop_token& cancellation = {});
// Waits for the next attempt. Returns false if there is none.
bool wait_to_retry(Retry& retry);

}  // namespace highwater::io
