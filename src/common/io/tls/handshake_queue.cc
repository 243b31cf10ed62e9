#include "common/io/tls/handshake_queue.h"

#include "common/io/on_worker.h"
#include "common/io/tls/session.h"

namespace highwater::io::tls {

Future<Done> HandshakeQueue::advance(std::shared_ptr<Session> session, Turn turn) {
  constexpr std::size_t runners_max = 4;  // keeps the worker busy while the loop collects results
  auto [promise, future] = reactor_.make_future<Done>();
  (turn == Turn::first ? first_steps_ : later_steps_).push_back({std::move(session), std::move(promise)});
  if (runners_.size() < runners_max) runners_.spawn(run());
  return std::move(future);
}

Task<void> HandshakeQueue::run() {
  while (!later_steps_.empty() || !first_steps_.empty()) {
    std::deque<Step>& steps = later_steps_.empty() ? first_steps_ : later_steps_;
    Step step = std::move(steps.front());
    steps.pop_front();
    if (step.done.wanted()) co_await on_worker(reactor_, step.session, &Session::advance_handshake);
    step.done.complete({});
  }
}

}  // namespace highwater::io::tls
