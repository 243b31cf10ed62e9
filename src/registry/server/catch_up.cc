#include "registry/server/catch_up.h"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <utility>

namespace highwater::registry {
namespace {

using Clock = std::chrono::steady_clock;

std::unexpected<kafka::Error> timed_out() {
  return std::unexpected(
      kafka::Error{.kind = kafka::Error::Kind::timed_out, .text = "Timed out while reading the latest schemas"});
}

}  // namespace

struct CatchUp::Shared {
  kafka::Milliseconds step() {
    std::unique_lock lock(mutex);
    if (wanted == started) return kafka::Task::until_woken;
    ++started;
    running_since = Clock::now();
    lock.unlock();
    auto outcome = read_to_end();
    lock.lock();
    running_since.reset();
    result = std::move(outcome);
    finished = started;
    completed.notify_all();
    return kafka::Task::until_woken;
  }

  // Returns the number of the next read.
  std::uint64_t request() {
    wanted = started + 1;
    task.wake();
    return wanted;
  }

  ReadToEnd read_to_end;
  std::mutex mutex;
  std::condition_variable completed;
  std::uint64_t wanted = 0, started = 0, finished = 0;
  std::optional<Clock::time_point> running_since;
  kafka::Result<void> result;
  kafka::Task task;  // last: its step uses the other members
};

CatchUp::CatchUp(const kafka::Runtime& runtime, ReadToEnd read_to_end) : shared_(std::make_unique<Shared>()) {
  shared_->read_to_end = std::move(read_to_end);
  shared_->task = runtime.create_task([this] {
    const kafka::BlockingScope blocking;
    return shared_->step();
  });
}

CatchUp::~CatchUp() { shared_->task.stop(); }

kafka::Result<void> CatchUp::wait(kafka::Milliseconds limit) {
  std::unique_lock lock(shared_->mutex);
  const std::uint64_t round = shared_->request();
  if (!shared_->completed.wait_for(lock, limit, [&] { return shared_->finished >= round; })) return timed_out();
  return shared_->result;
}

kafka::Result<void> CatchUp::wait_unless_stalled(kafka::Milliseconds limit) {
  {
    const std::lock_guard lock(shared_->mutex);
    if (!shared_->result || (shared_->running_since && Clock::now() - *shared_->running_since >= limit)) {
      shared_->request();
      return timed_out();
    }
  }
  return wait(limit);
}

}  // namespace highwater::registry
