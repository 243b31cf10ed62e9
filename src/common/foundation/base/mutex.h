// A std::mutex that -Wthread-safety checks: the compiler refuses any use of a guarded field without the lock.
// libstdc++ has no such annotations, and absl::Mutex would add a dozen shared libraries to every program's start.
#pragma once

#include <condition_variable>
#include <mutex>

// After a field: it is read and written only under this mutex.
#define HW_GUARDED_BY(mutex) __attribute__((guarded_by(mutex)))
// After a function's or lambda's parameters: its caller holds this mutex.
#define HW_REQUIRES(mutex) __attribute__((requires_capability(mutex)))

namespace highwater {

class __attribute__((capability("mutex"))) Mutex {
  friend class MutexLock;
  std::mutex mutex_;
};

// Holds a mutex until the end of the scope or `unlock`, and never across a co_await.
class __attribute__((scoped_lockable)) MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) __attribute__((acquire_capability(mutex))) : lock_(mutex.mutex_) {}
  ~MutexLock() __attribute__((release_capability())) {}

  void unlock() __attribute__((release_capability())) { lock_.unlock(); }
  // Releases the mutex while it waits. Call it in a loop that tests the condition.
  void wait(std::condition_variable& changed) { changed.wait(lock_); }
  // False once the deadline has passed.
  bool wait_until(std::condition_variable& changed, const auto& deadline) {
    return changed.wait_until(lock_, deadline) == std::cv_status::no_timeout;
  }

 private:
  std::unique_lock<std::mutex> lock_;
};

}  // namespace highwater
