// Limits how many logs of a core write or sync their files at once. Each holds descriptors that cannot be closed for
// others, so one request for more partitions than descriptors would otherwise fail. First come, first served; a log
// waits at most once at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include "common/io/reactor.h"

namespace highwater::engine {

class CommitSlots {
 public:
  // `open_files` is this core's share of the descriptors.
  CommitSlots(io::Reactor& reactor, std::size_t open_files)
      : reactor_(reactor), total_(std::max(open_files / files_per_commit, slots_min)), free_(total_) {}

  // Whether a slot may be kept for long.
  bool is_half_free() const { return 2 * free_ >= total_; }

  bool try_take() {
    if (free_ == 0) return false;
    --free_;
    return true;
  }

  // After try_take() has failed. Completes when the caller has a slot.
  io::Future<io::Done> wait() {
    auto [promise, future] = reactor_.make_future<io::Done>();
    waiters_.push_back(std::move(promise));
    return std::move(future);
  }

  void release() {
    if (waiters_.empty()) {
      ++free_;
      return;
    }
    io::Promise<io::Done> next = std::move(waiters_.front());
    waiters_.pop_front();
    next.complete({});
  }

 private:
  static constexpr std::size_t files_per_commit = 2;
  static constexpr std::size_t slots_min = 16;

  io::Reactor& reactor_;
  std::size_t total_;
  std::size_t free_;  // 0 while any log waits
  std::deque<io::Promise<io::Done>> waiters_;
};

}  // namespace highwater::engine
