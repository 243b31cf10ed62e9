#include "broker/engine/coordination/share_coordinator.h"

#include <string>
#include <utility>
#include <variant>

#include "broker/machines/share_state/state_machine.h"

namespace highwater::engine {

using api::ErrorCode;

share_state::Outcome failed_outcome(ErrorCode error) {
  return {.error = error, .message = std::string(api::error_text(error))};
}

ShareCoordinator::ShareCoordinator(Deps deps, const ShareCoordination& settings, Partition& partition)
    : Coordinator(std::move(deps), partition, "share partitions"), settings_(settings) {
  begin_load();
}

share_state::StateMachine& ShareCoordinator::states() { return static_cast<share_state::StateMachine&>(*machine()); }

std::unique_ptr<coordination::Machine> ShareCoordinator::make_machine() {
  return std::make_unique<share_state::StateMachine>(settings_.state);
}

void ShareCoordinator::apply(const share_state::Key& key, const share_state::Operation& operation, Done done) {
  if (const ErrorCode error = why_not(); error != ErrorCode::none) return done(failed_outcome(error));
  const bool is_reset = std::holds_alternative<share_state::Initialize>(operation);
  // The group coordinator retries this error.
  if (is_reset && deps().host.memory().has_reached(MemoryPressure::refuse_new) && !states().has(key))
    return done(failed_outcome(ErrorCode::coordinator_load_in_progress));
  const bool may_discard = is_reset || std::holds_alternative<share_state::Delete>(operation);
  const std::int64_t pending = may_discard ? states().pending_dead_letters(key) : 0;
  response_ = [outcome = states().apply(key, operation, now()), done = std::move(done)](ErrorCode error) mutable {
    done(error == ErrorCode::none ? std::move(outcome) : failed_outcome(told_to_clients(error)));
  };
  if (pending > 0 && states().pending_dead_letters(key) == 0)
    deps().logger.warn("The offsets of the share partition {} are {}, so {} pending dead letters are discarded.",
                       share_state::coordinator_key(key), is_reset ? "reset" : "deleted", pending);
  after_step();
}

void ShareCoordinator::take_answers(std::vector<Release>& releases) {
  // Unlike the log end, the high watermark never goes back after a failed write.
  states().on_log_end(partition().high_watermark());
  if (response_) releases.push_back(std::exchange(response_, nullptr));
  const std::optional<Offset> redundant = states().take_prune_offset();
  if (!redundant.has_value() || *redundant <= partition().store().start()) return;
  // The snapshots that make the older records redundant must be committed first.
  releases.emplace_back([this, before = *redundant, life = life()](ErrorCode error) {
    if (error == ErrorCode::none) spawn(prune(before, life));
  });
}

// A failure needs no handling: the next round prunes these records too.
io::Task<void> ShareCoordinator::prune(Offset before, std::uint64_t life) {
  // The log is in the middle of its own work.
  co_await reactor().sleep_until(reactor().now());
  if (!is_active(life)) co_return;
  using Results = std::vector<DeleteResult>;
  const DeleteQuery query{partition().identity().id, before, reactor().now()};
  auto deleting = deps().cores.call<Results>(
      deps().self, deps().self,
      [host = &deps().host, query](Reply<Results> reply) { host->delete_records({query}, std::move(reply)); });
  const Results results = co_await std::move(deleting);
  deps().logger.debug("Pruning {}-{} below offset {}: {}", partition().identity().topic, query.partition.index, before,
                      api::error_name(results.front().error));
}

}  // namespace highwater::engine
