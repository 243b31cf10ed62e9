// The share coordinator of one partition of `__share_group_state`: stores the records of its machine and prunes the
// log.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "broker/engine/coordination/coordinator.h"
#include "broker/machines/share_state/operations.h"
#include "broker/machines/share_state/settings.h"

namespace highwater::share_state {
class StateMachine;
}

namespace highwater::engine {

struct ShareCoordination {
  share_state::Settings state;
  StateLog::Options log;
  std::size_t load_buffer_bytes = 5 << 20;  // share.coordinator.load.buffer.size
};

// The outcome of an operation that reached no machine, or whose records were not committed.
share_state::Outcome failed_outcome(api::ErrorCode error);

class ShareCoordinator final : public Coordinator {
 public:
  ShareCoordinator(Deps deps, const ShareCoordination& settings, Partition& partition);

  // Calls `done` exactly once: when the outcome is committed, or with the reason why it is not.
  using Done = std::move_only_function<void(share_state::Outcome)>;
  void apply(const share_state::Key& key, const share_state::Operation& operation, Done done);

 private:
  share_state::StateMachine& states();
  std::unique_ptr<coordination::Machine> make_machine() override;
  StateLog::Options log_options() const override { return settings_.log; }
  std::size_t load_buffer_bytes() const override { return settings_.load_buffer_bytes; }
  void take_answers(std::vector<Release>& releases) override;
  void refuse_all(api::ErrorCode /*error*/) override {}  // every response waits in the log
  io::Task<void> prune(Offset before, std::uint64_t life);

  const ShareCoordination& settings_;
  Release response_;  // of the current step
};

}  // namespace highwater::engine
