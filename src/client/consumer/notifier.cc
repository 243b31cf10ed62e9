#include "client/consumer/notifier.h"

#include <utility>

namespace highwater::client {
namespace {

io::Task<void> complete_at(io::Reactor& reactor, Instant deadline, io::Promise<io::Done>& promise) {
  co_await reactor.sleep_until(deadline);
  if (promise.pending()) promise.complete({});
}

}  // namespace

io::Task<void> Notifier::wait(Instant deadline) {
  std::erase_if(waiters_, [](const auto& each) { return !each->wanted(); });
  auto [promise, notified] = reactor_->make_future<io::Done>();
  const auto waiter = std::make_shared<io::Promise<io::Done>>(std::move(promise));
  waiters_.push_back(waiter);
  io::TaskGroup timer(reactor_->ready());
  if (deadline != Instant::never()) timer.spawn(complete_at(*reactor_, deadline, *waiter));
  co_await std::move(notified);
}

void Notifier::notify() {
  for (const auto& waiter : waiters_)
    if (waiter->pending()) waiter->complete({});
  waiters_.clear();
}

}  // namespace highwater::client
