#include "sql/runtime/threads.h"

#include <highwater/runtime.h>

#include <chrono>

namespace highwater::sql {
namespace {

template <class Clock>
kafka::Milliseconds read_clock() {
  return std::chrono::duration_cast<kafka::Milliseconds>(Clock::now().time_since_epoch());
}

}  // namespace

void StopSignal::stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  changed_.notify_all();
}

bool StopSignal::wait(kafka::Milliseconds limit) {
  const kafka::BlockingScope blocking;
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, limit, [this] { return is_stopped_; });
}

Deadline::Deadline(kafka::Milliseconds delay) : time_(read_clock<std::chrono::steady_clock>() + delay) {}
kafka::Milliseconds Deadline::remaining() const { return time_ - read_clock<std::chrono::steady_clock>(); }
std::int64_t now_ms() { return read_clock<std::chrono::system_clock>().count(); }

}  // namespace highwater::sql
