#include "common/io/linux/standby_thread.h"

#include <chrono>

#include "common/io/linux/clock.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {

namespace {

// A call that blocks pauses the loop for a time between these two.
constexpr Duration blocked_call_min = Duration::from_ms(25);
constexpr Duration standby_interval = Duration::from_ms(50);

auto steady_time_in(Duration time) {
  return std::chrono::steady_clock::now() + std::chrono::nanoseconds(time.nanoseconds);
}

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
  last_call_at_ = read_monotonic();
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
    const auto now = read_monotonic();
    if (state_ == State::in_call) {
      if (now >= last_call_at_ + blocked_call_min) {
        state_ = State::taken_over;
        return true;
      }
      lock.wait_until(changed_, steady_time_in(last_call_at_ + blocked_call_min - now));
    } else if (now < last_call_at_ + standby_interval) {
      lock.wait_until(changed_, steady_time_in(standby_interval));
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
