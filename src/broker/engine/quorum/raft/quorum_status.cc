#include "broker/engine/quorum/raft/quorum_status.h"

namespace highwater::engine {

void QuorumStatus::fail(std::string reason) {
  if (failed()) return;
  failure_reason_ = std::move(reason);
  on_failure_();
}

io::Future<Result<void>> QuorumStatus::begin_catch_up(io::Reactor& reactor) {
  auto [promise, future] = reactor.make_future<Result<void>>();
  caught_up_ = std::move(promise);
  return std::move(future);
}

void QuorumStatus::end_catch_up(Result<void> outcome) {
  if (catching_up()) caught_up_.complete(std::move(outcome));
}

}  // namespace highwater::engine
