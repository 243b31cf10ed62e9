#include "broker/engine/quorum/raft/notifier.h"

#include <utility>

namespace highwater::engine {

void Notifier::notify() {
  for (auto& waiter : waiting_)
    if (waiter.pending()) waiter.complete({});
}

io::Task<void> Notifier::wake_at(Instant deadline, Waiting::iterator waiter) {
  co_await reactor_.sleep_until(deadline);
  if (waiter->pending()) waiter->complete({});
}

io::Task<void> Notifier::wait(Instant deadline) {
  // Removes the waiter even if the coroutine is destroyed while it waits.
  struct Place {
    Waiting& list;
    Waiting::iterator at;
    ~Place() { list.erase(at); }
  };
  auto [promise, future] = reactor_.make_future<io::Done>();
  const Place place{waiting_, waiting_.insert(waiting_.end(), std::move(promise))};
  io::TaskGroup timer(reactor_.ready());
  timer.spawn(wake_at(deadline, place.at));
  co_await std::move(future);
}

}  // namespace highwater::engine
