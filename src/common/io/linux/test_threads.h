// For tests of thread pools.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <set>
#include <string>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"

namespace highwater::io {

// The threads that have run a test's jobs. Thread-safe.
class SeenThreads {
 public:
  void add_this_thread() {
    const std::lock_guard lock(mutex_);
    folders_.insert("/proc/self/task/" + std::to_string(gettid()));
  }

  std::size_t alive() {
    const std::lock_guard lock(mutex_);
    return static_cast<std::size_t>(
        std::ranges::count_if(folders_, [](const std::string& folder) { return ::access(folder.c_str(), F_OK) == 0; }));
  }

  // Repeats `light_load` until at most `count` are alive. False if that takes a minute.
  bool shrinks_to(std::size_t count, auto light_load) {
    const Instant deadline = read_monotonic() + Duration::from_seconds(60);
    while (alive() > count && !has_passed(deadline)) {
      light_load();
      wait_until(read_monotonic() + Duration::from_ms(20));
    }
    return alive() <= count;
  }

 private:
  std::mutex mutex_;
  std::set<std::string> folders_;
};

}  // namespace highwater::io
