// How a worker keeps the snapshots of its result stores to what readers need, and within its memory.
#include "streams/runtime/worker.h"
#include "streams/state/snapshots.h"

namespace highwater::streams {

NeededStops Worker::needed_stops() const {
  return cuts_->needed_stops({settings_.application_id, instance_.plan.graph.cuts.revision});
}

void Worker::trim_snapshots() {
  if (cuts_ == nullptr) return;
  const std::int64_t now = monotonic_ms();
  std::optional<NeededStops> needed;
  for (const auto& [id, owned] : tasks_) {
    const std::lock_guard lock(owned.shared->mutex);
    for (const std::size_t index : owned.shared->task->subtopology().stores) {
      Store& store = owned.shared->task->store(index);
      if (store.snapshots_due() <= now) {
        if (!needed) needed = needed_stops();
        const std::size_t before = store.snapshot_bytes();
        store.trim_snapshots(*needed, now);
        if (store.snapshot_bytes() < before) run_again_in(0);  // to return the memory to the pool
      }
      if (const std::int64_t due = store.snapshots_due(); due < max_time) run_again_in(due - now);
    }
  }
}

// Before a checkpoint, which flushes the storage. Where the cache is much larger, evicting it costs less.
void Worker::spill_snapshots() {
  for (const auto& [id, owned] : tasks_) {
    const std::lock_guard lock(owned.shared->mutex);
    for (Store* store : owned.shared->stores()) {
      if (store->snapshot_bytes() * 4 <= store->cached_bytes()) continue;
      store->trim_snapshots(needed_stops(), monotonic_ms());  // a lease may have come since the last time
      store->spill_snapshots();
    }
  }
}

}  // namespace highwater::streams
