// Counts running operations and lets tasks wait until there are none. Not thread-safe: use it on one reactor.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::io {

class WaitGroup {
 public:
  void begin() { ++count_; }
  void end() {
    HW_CHECK(count_ != 0);
    if (--count_ != 0) return;
    for (Promise<Done>& waiter : std::exchange(waiters_, {})) waiter.complete({});
  }

  bool is_awaited() const { return !waiters_.empty(); }
  // Ready as soon as the count is zero. New operations may begin before the caller resumes.
  Future<Done> ended(Reactor& reactor) {
    if (count_ == 0) return Future<Done>::ready({});
    auto [promise, future] = reactor.make_future<Done>();
    waiters_.push_back(std::move(promise));
    return std::move(future);
  }
  // Like ended(), but the count is still zero when the caller resumes.
  Task<void> wait(Reactor& reactor) {
    while (count_ != 0) co_await ended(reactor);
  }

 private:
  std::size_t count_ = 0;
  std::vector<Promise<Done>> waiters_;
};

}  // namespace highwater::io
