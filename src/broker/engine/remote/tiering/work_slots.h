// Limits the uploads or deletions that one core runs at a time. First come, first served. Outlives its slots.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include "common/io/reactor.h"

namespace highwater::engine {

class WorkSlots {
 public:
  struct Release {
    void operator()(WorkSlots* slots) const {
      --slots->used_;
      slots->grant();
    }
  };
  using Slot = std::unique_ptr<WorkSlots, Release>;

  explicit WorkSlots(io::Reactor& reactor) : reactor_(reactor) {}

  void set_count(std::size_t count) {
    count_ = count;
    grant();
  }
  // The future may be dropped.
  io::Future<Slot> take() {
    auto [promise, future] = reactor_.make_future<Slot>();
    waiting_.push_back(std::move(promise));
    grant();
    return std::move(future);
  }

 private:
  void grant() {
    while (used_ < count_ && !waiting_.empty()) {
      io::Promise<Slot> next = std::move(waiting_.front());
      waiting_.pop_front();
      if (!next.wanted()) continue;
      ++used_;
      next.complete(Slot(this));
    }
  }

  io::Reactor& reactor_;
  std::size_t count_ = 1;
  std::size_t used_ = 0;
  std::deque<io::Promise<Slot>> waiting_;
};

}  // namespace highwater::engine
