#include "common/io/tls/handshake_queue.h"

#include "common/io/on_worker.h"
#include "common/io/tls/session.h"

namespace highwater::io::tls {

Future<Done> HandshakeQueue::advance(std::shared_ptr<Session> session) {
  constexpr std::size_t runners_max = 4;  // keeps the worker busy while the loop collects results
  auto [promise, future] = reactor_.make_future<Done>();
  steps_.push_back({std::move(session), std::move(promise)});
  if (runners_.size() < runners_max) runners_.spawn(run());
  return std::move(future);
}

Task<void> HandshakeQueue::run() {
  while (!steps_.empty()) {
    Step step = std::move(steps_.front());
    steps_.pop_front();
    if (step.done.wanted()) co_await on_worker(reactor_, step.session, &Session::advance_handshake);
    step.done.complete({});
  }
}

}  // namespace highwater::io::tls
