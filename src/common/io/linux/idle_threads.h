// The threads of a pool that wait for work. The one that has waited the shortest time is woken first, so that those
// which a burst has left over stay idle and can end: each keeps its stack and the allocator's cache.
// The pool's mutex guards it.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::io {

inline constexpr Duration thread_idle_max = Duration::from_seconds(5);

class IdleThreads {
 public:
  bool empty() const { return sleepers_.empty(); }
  // False if it was not woken within thread_idle_max. The last of the pool's `threads` waits without a limit.
  bool wait(std::unique_lock<std::mutex>& lock, std::size_t threads);
  // Releases the lock first, so that the woken thread does not wait for it.
  void wake_one(std::unique_lock<std::mutex> lock);
  void wake_all();

 private:
  struct Sleeper;

  std::vector<std::shared_ptr<Sleeper>> sleepers_;  // the longest idle first
};

}  // namespace highwater::io
