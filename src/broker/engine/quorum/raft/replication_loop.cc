#include "broker/engine/quorum/raft/replication_loop.h"

#include <utility>

namespace highwater::engine {

namespace {

// The longest wait for a role change while this node is a leader or a candidate.
constexpr Duration role_check_interval = Duration::from_seconds(1);

}  // namespace

io::Future<Result<void>> ReplicationLoop::start() {
  // A single voter elects itself at once.
  if (driver_.raft().is_only_voter()) {
    driver_.raft().tick(reactor_.now());
    driver_.advance();
  }
  follower_.start();
  auto caught_up = status_.begin_catch_up(reactor_);
  task_.spawn(run());
  return caught_up;
}

io::Task<void> ReplicationLoop::run() {
  while (status_.running()) {
    if (auto won = driver_.take_won_epoch()) {
      auto begun = co_await leader_.begin_epoch(std::move(*won));
      if (!begun.has_value()) status_.fail(begun.error().text);
    } else if (driver_.raft().fetches()) {
      co_await follower_.poll();
    } else {
      co_await driver_.role_changed().wait(reactor_.now() + role_check_interval);
    }
  }
  status_.end_catch_up(failure(status_.failed() ? status_.failure_reason() : "the node is stopping"));
}

void ReplicationLoop::on_rolled_back(Offset end) {
  if (status_.failed()) return;
  if (!leader_.handle_rollback(end)) follower_.handle_rollback();
}

}  // namespace highwater::engine
