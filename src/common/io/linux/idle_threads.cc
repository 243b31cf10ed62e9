#include "common/io/linux/idle_threads.h"

#include <chrono>
#include <condition_variable>
#include <utility>

namespace highwater::io {

struct IdleThreads::Sleeper {
  std::condition_variable changed;
  bool is_woken = false;
};

bool IdleThreads::wait(std::unique_lock<std::mutex>& lock, std::size_t threads) {
  const auto self = sleepers_.emplace_back(std::make_shared<Sleeper>());
  const auto is_woken = [&] { return self->is_woken; };
  if (threads == 1) {
    self->changed.wait(lock, is_woken);
  } else if (!self->changed.wait_for(lock, std::chrono::milliseconds(thread_idle_max.ms()), is_woken)) {
    std::erase(sleepers_, self);
  }
  return self->is_woken;
}

void IdleThreads::wake_one(std::unique_lock<std::mutex> lock) {
  if (sleepers_.empty()) return;
  const auto sleeper = std::move(sleepers_.back());
  sleepers_.pop_back();
  sleeper->is_woken = true;
  lock.unlock();
  sleeper->changed.notify_one();
}

void IdleThreads::wake_all() {
  for (const auto& sleeper : std::exchange(sleepers_, {})) {
    sleeper->is_woken = true;
    sleeper->changed.notify_one();
  }
}

}  // namespace highwater::io
