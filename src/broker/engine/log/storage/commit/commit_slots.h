// Limits how many logs of a core and directory write or sync their files at once. Each holds descriptors that cannot be
// closed for others, so one request for more partitions than descriptors would otherwise fail. First come, first
// served; a log waits at most once at a time. Syncs in the background are slow, so they take no slot and have their own
// share.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include "common/io/reactor.h"

namespace highwater::engine {

class CommitSlots {
 public:
  // `open_files` is their share of the descriptors.
  CommitSlots(io::Reactor& reactor, std::size_t open_files)
      : reactor_(reactor),
        free_(std::max((open_files - (open_files / background_share)) / files_per_commit, slots_min)) {}

  // For the journal of each log directory.
  static std::size_t background_syncs_max(std::size_t open_files, std::size_t directories) {
    return std::max(open_files / background_share / directories, background_syncs_min);
  }

  bool has_free() const { return free_ != 0; }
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
  static constexpr std::size_t background_share = 4;
  static constexpr std::size_t background_syncs_min = 8;

  io::Reactor& reactor_;
  std::size_t free_;  // 0 while any log waits
  std::deque<io::Promise<io::Done>> waiters_;
};

}  // namespace highwater::engine
