#include "common/io/linux/standby_thread.h"

#include <chrono>

#include "common/io/linux/start_thread.h"

namespace highwater::io {

namespace {

// A call that blocks pauses the loop for a time between these two.
constexpr std::chrono::milliseconds blocked_call_min(25);
constexpr std::chrono::milliseconds standby_interval(50);

}  // namespace

StandbyThread::~StandbyThread() {
  MutexLock lock(mutex_);
  state_ = State::stopping;
  lock.unlock();
  changed_.notify_all();
  if (thread_.has_value()) pthread_join(*thread_, nullptr);
}

bool StandbyThread::run_outside_loop(Job& job) {
  if (!begin_call()) return false;
  job.run();
  end_call();
  return true;
}

bool StandbyThread::begin_call() {
  if (!thread_.has_value()) {
    pthread_t started{};
    if (!start_thread(started, &StandbyThread::enter, this)) return false;
    thread_ = started;
  }
  MutexLock lock(mutex_);
  if (state_ != State::in_loop) return false;
  state_ = State::in_call;
  last_call_at_ = std::chrono::steady_clock::now();
  const bool was_asleep = std::exchange(is_asleep_, false);
  lock.unlock();
  if (was_asleep) changed_.notify_all();
  return true;
}

void StandbyThread::end_call() {
  MutexLock lock(mutex_);
  if (state_ == State::in_call) {
    state_ = State::in_loop;
    return;
  }
  state_ = State::returning;
  inbox_->wake();
  while (state_ == State::returning) lock.wait(changed_);
}

void* StandbyThread::enter(void* self) {
  pthread_setname_np(pthread_self(), "hw-standby");
  auto& standby = *static_cast<StandbyThread*>(self);
  while (standby.take_over())
    while (!standby.hand_back()) standby.turn_();
  return nullptr;
}

bool StandbyThread::take_over() {
  MutexLock lock(mutex_);
  while (state_ != State::stopping) {
    const auto now = std::chrono::steady_clock::now();
    if (state_ == State::in_call) {
      if (now >= last_call_at_ + blocked_call_min) {
        state_ = State::taken_over;
        return true;
      }
      lock.wait_until(changed_, last_call_at_ + blocked_call_min);
    } else if (now < last_call_at_ + standby_interval) {
      lock.wait_until(changed_, now + standby_interval);
    } else {
      is_asleep_ = true;
      while (is_asleep_ && state_ != State::stopping) lock.wait(changed_);
    }
  }
  return false;
}

bool StandbyThread::hand_back() {
  const MutexLock lock(mutex_);
  if (state_ != State::returning) return false;
  state_ = State::in_loop;
  changed_.notify_all();
  return true;
}

}  // namespace highwater::io
