// How a worker fills the new indexes of its stores, a little in each round.
#include "streams/runtime/worker.h"

namespace highwater::streams {

void Worker::fill_indexes() {
  const auto has_indexes = [](const StoreDefinition& store) { return store.indexes != nullptr; };
  if (std::ranges::none_of(instance_.plan.graph.stores, has_indexes)) return;
  bool has_worked = false;
  std::size_t cached_bytes = 0;
  for (const auto& [id, owned] : tasks_) {
    const std::lock_guard lock(owned.shared->mutex);
    for (const std::size_t index : owned.shared->task->subtopology().stores)
      has_worked = has_worked || owned.shared->task->store(index).fill_indexes();
    cached_bytes += owned.shared->cached_bytes();
    if (has_worked && !ok(owned.shared->check())) return;
  }
  if (!has_worked) return;
  memory_.update(cached_bytes);
  checkpoint_timer_.arm(monotonic_ms());
  run_again_in(0);
}

}  // namespace highwater::streams
