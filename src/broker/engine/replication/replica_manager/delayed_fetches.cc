#include "broker/engine/replication/replica_manager/delayed_fetches.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "broker/engine/replication/replica_manager/deferred_logs.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/joint_call.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {
namespace {

using replica::FetchWait;

FetchWait::Found found_by(const CoreRead& read) {
  FetchWait::Found found{.partitions = read.outcomes.size(), .update = read.update};
  for (const ReadOutcome& outcome : read.outcomes) {
    found.bytes += outcome.readable;
    found.loading_partitions += outcome.awaits_remote ? 1 : 0;
  }
  // A log that was refused as damaged gives no error, but cannot be watched.
  found.must_respond =
      read.is_stopping || std::ranges::any_of(read.outcomes, &ReadOutcome::must_respond) ||
      std::ranges::any_of(read.seen, [](const SeenPartition& seen) { return seen.partition == nullptr; });
  return found;
}

const ReadOutcome* first_with_records(const CoreRead& read) {
  const auto first = std::ranges::find_if(
      read.outcomes, [](const ReadOutcome& outcome) { return outcome.needs_bytes != 0 || outcome.size() != 0; });
  return first != read.outcomes.end() ? &*first : nullptr;
}

void drop_records(ReadOutcome& outcome) {
  outcome.records.clear();
  outcome.file = {};
  outcome.aborted.clear();
}

// Each core has applied the size limits to its own parts. This applies them across all parts, in order.
void apply_limits(std::vector<ReadOutcome>& outcomes, std::size_t max_bytes) {
  std::size_t total = 0;
  for (ReadOutcome& outcome : outcomes) {
    const std::size_t size = outcome.size();
    if (total != 0 && (total + size > max_bytes || size > outcome.part.max_bytes)) {
      drop_records(outcome);
    } else {
      total += size;
    }
  }
}

std::size_t size_of_all(const std::vector<ReadOutcome>& outcomes) {
  std::size_t sum = 0;
  for (const ReadOutcome& outcome : outcomes) sum += outcome.size();
  return sum;
}

}  // namespace

DelayedFetches::DelayedFetches(const Deps& deps)
    : deps_(deps), reactor_(deps.cores.reactor(deps.self)), tasks_(reactor_.ready()) {}

io::Future<std::vector<ReadOutcome>> DelayedFetches::start(Request request, std::uint64_t* id) {
  const ReadOptions& options = request.options;
  // The follower's own consumers wait for the high watermark.
  const Instant update_deadline =
      options.may_read_from_follower ? Instant{} : reactor_.now() + replica::watermark_delay;
  const FetchWait::Terms terms{options.min_bytes, options.deadline, options.remote_deadline, update_deadline};
  const std::uint64_t number = new_id();
  if (id != nullptr) *id = number;
  Fetch& fetch = fetches_.try_emplace(fetches_.end(), number, *this, number, terms)->second;
  auto [promise, future] = reactor_.make_future<std::vector<ReadOutcome>>();
  fetch.promise = std::move(promise);
  fetch.options = std::move(request.options);
  fetch.managers = request.managers;
  fetch.session = std::move(request.session);
  for (CoreParts& one : request.cores) add_source(fetch, one.core, std::move(one.parts));
  if (fetch.session != nullptr) fetch.session->note_fetch(reactor_.now());
  take_reports(fetch);
  fetch.has_begun = true;
  run(fetch);
  return std::move(future);
}

void DelayedFetches::end_wait(std::uint64_t id) {
  Fetch* const fetch = find(id);
  if (fetch == nullptr) return;
  fetch->wait.end_wait();
  wake(*fetch);
}

DelayedFetches::Fetch* DelayedFetches::find(std::uint64_t id) {
  const auto found = fetches_.find(id);
  return found != fetches_.end() ? &found->second : nullptr;
}

void DelayedFetches::add_source(Fetch& fetch, CoreIndex core, std::vector<ReadPart> parts) {
  fetch.wait.add_source();
  fetch.sources.push_back(
      {core, {.parts = std::move(parts), .options = fetch.options, .is_on_arrival = !fetch.has_begun}});
}

// The step that follows reads each of these cores.
void DelayedFetches::take_reports(Fetch& fetch) {
  if (fetch.session == nullptr) return;
  for (const CoreIndex core : fetch.session->take_reports()) {
    const auto known = std::ranges::find(fetch.sources, core, &Source::core);
    if (known == fetch.sources.end()) {
      add_source(fetch, core, {});
    } else {
      fetch.wait.on_change(static_cast<std::size_t>(known - fetch.sources.begin()), {.needs_read = true});
    }
  }
}

void DelayedFetches::on_watched_change(CoreIndex core, WatchId id, const FetchWait::Change& change) {
  if (core == deps_.self) return take_change(id, change);
  deps_.cores.post(deps_.self, [this, id, change] { take_change(id, change); });
}

// The watch may have ended while its report was on the way.
void DelayedFetches::take_change(WatchId id, const FetchWait::Change& change) {
  Fetch* const fetch = find(id.fetch);
  if (fetch == nullptr) return;
  const auto source = std::ranges::find(fetch->sources, id.watch, &Source::watch);
  if (source == fetch->sources.end()) return;
  fetch->wait.on_change(static_cast<std::size_t>(source - fetch->sources.begin()), change);
  wake(*fetch);
}

// During a read it is the end of the reservation. respond() counts the records again.
void DelayedFetches::Fetch::on_deadline() {
  if (wait.is_reading()) return lease.resize(0);
  owner.wake(*this);
}

// Reads that are under way lead to the next step anyway.
void DelayedFetches::wake(Fetch& fetch) {
  if (fetch.wait.is_reading()) return;
  take_reports(fetch);
  run(fetch);
}

// May destroy the fetch.
void DelayedFetches::run(Fetch& fetch) {
  while (fetch.promise.wanted()) {
    const FetchWait::Step step = fetch.wait.next(reactor_.now());
    if (step.action == FetchWait::Action::respond) break;
    const bool goes_on = step.action == FetchWait::Action::read ? begin_reads(fetch) : !park(fetch, step.until);
    if (!goes_on) return;
  }
  respond(fetch);
}

// True if they have ended already. Otherwise a task goes on, and the fetch may be gone.
bool DelayedFetches::begin_reads(Fetch& fetch) {
  Source* only = nullptr;
  std::size_t count = 0;
  bool lacked_memory = false;
  for (std::size_t i = 0; i < fetch.sources.size(); ++i) {
    if (!fetch.wait.is_reading(i)) continue;
    only = &fetch.sources[i];
    ++count;
    unwatch(fetch, *only);
    only->read.outcomes.clear();
    lacked_memory = lacked_memory || only->needs_bytes != 0;
  }
  fetch.lease = {};
  std::size_t awaited_bytes = 0;
  if (fetch.options.reservation != nullptr) {
    const std::size_t bytes = plan_memory(fetch, count);
    if (auto lease = deps_.memory.try_reserve(fetch.options.replica, bytes)) {
      fetch.lease = std::move(*lease);
    } else if (lacked_memory) {
      awaited_bytes = bytes;
    } else {
      // It may have nothing to read, and a follower's offsets must not wait.
      for (Source& source : fetch.sources) source.read.options.memory_bytes = 0;
    }
  }
  if (awaited_bytes != 0 || count > 1 || only->core != deps_.self || deps_.deferred.has_any()) {
    tasks_.spawn(run_after(fetch, read_on_cores(fetch, awaited_bytes)));
    return false;
  }
  if (std::optional<io::Task<void>> rest = deps_.reads.read(only->read)) {
    expire_lease_later(fetch);
    tasks_.spawn(run_after(fetch, std::move(*rest)));
    return false;
  }
  end_reads(fetch);
  return true;
}

// Sets the memory of each of the `count` sources that are to be read, and returns the sum.
std::size_t DelayedFetches::plan_memory(Fetch& fetch, std::size_t count) const {
  std::size_t sum = 0;
  for (std::size_t i = 0; i < fetch.sources.size(); ++i) {
    if (!fetch.wait.is_reading(i)) continue;
    Source& source = fetch.sources[i];
    const std::size_t wanted = FetchMemory::wanted_by(source.read.parts, fetch.options);
    source.read.options.memory_bytes =
        deps_.memory.allowance(fetch.options.replica, wanted, count) + source.needs_bytes;
    source.read.reserved_at = reactor_.now();
    sum += source.read.options.memory_bytes;
  }
  return sum;
}

void DelayedFetches::expire_lease_later(Fetch& fetch) {
  if (fetch.lease.bytes() == 0) return;
  fetch.until = {};
  deps_.deadlines.set(reactor_.now() + reservation_life, fetch);
}

io::Task<void> DelayedFetches::read_on_cores(Fetch& fetch, std::size_t awaited_bytes) {
  if (awaited_bytes != 0) {
    fetch.lease = co_await deps_.memory.reserve(fetch.options.replica, awaited_bytes);
    if (!fetch.promise.wanted()) co_return;
    for (Source& source : fetch.sources) source.read.reserved_at = reactor_.now();
  }
  expire_lease_later(fetch);
  std::vector<CoreWork<CoreRead>> calls;
  for (std::size_t i = 0; i < fetch.sources.size(); ++i) {
    if (!fetch.wait.is_reading(i)) continue;
    Source& source = fetch.sources[i];
    ReplicaManager* const manager = source.core == deps_.self ? &deps_.manager : fetch.managers[source.core];
    // Another core cannot tell which read will be the last.
    source.read.completes_at_once = source.core != deps_.self;
    auto work = [manager, read = std::move(source.read)](Reply<CoreRead> reply) mutable {
      manager->read(std::move(read), std::move(reply));
    };
    calls.push_back({source.core, &manager->tasks(), std::move(work)});
  }
  std::vector<CoreRead> done = co_await call_jointly(deps_.cores, deps_.self, std::move(calls));
  auto next = done.begin();
  for (std::size_t i = 0; i < fetch.sources.size(); ++i)
    if (fetch.wait.is_reading(i)) fetch.sources[i].read = std::move(*next++);
}

io::Task<void> DelayedFetches::run_after(Fetch& fetch, io::Task<void> reads) {
  co_await std::move(reads);
  end_reads(fetch);
  run(fetch);
}

void DelayedFetches::end_reads(Fetch& fetch) {
  // Only the first batch of the response may exceed the limits. Later ones that lack memory are left out.
  const ReadOutcome* first = nullptr;
  const Source* first_source = nullptr;
  for (const Source& source : fetch.sources) {
    const ReadOutcome* const own = first_with_records(source.read);
    if (own == nullptr || (first != nullptr && first->part.rank <= own->part.rank)) continue;
    first = own;
    first_source = &source;
  }
  for (std::size_t i = 0; i < fetch.sources.size(); ++i) {
    if (!fetch.wait.is_reading(i)) continue;
    Source& source = fetch.sources[i];
    source.needs_bytes = &source == first_source && fetch.options.reservation != nullptr ? first->needs_bytes : 0;
    source.is_idle = fetch.session != nullptr && source.core != deps_.self &&
                     std::ranges::all_of(source.read.outcomes, &ReadOutcome::is_idle);
    FetchWait::Found found = found_by(source.read);
    found.lacks_memory = source.needs_bytes != 0;
    found.is_idle = source.is_idle;
    fetch.wait.on_read(i, found);
  }
}

// False if a core of the session has reported meanwhile.
bool DelayedFetches::park(Fetch& fetch, Instant until) {
  if (fetch.session != nullptr) {
    auto wake_up = [this, id = fetch.id] {
      deps_.cores.post(deps_.self, [this, id] {
        if (Fetch* const waiting = find(id)) wake(*waiting);
      });
    };
    if (!fetch.session->wait(std::move(wake_up))) {
      take_reports(fetch);
      return false;
    }
  }
  std::size_t bytes = 0;
  for (Source& source : fetch.sources) {
    bytes +=
        capacity_bytes(source.read.parts, source.read.outcomes) + (source.read.parts.size() * sizeof(SeenPartition));
    if (source.watch == 0 && !source.is_idle) watch(fetch, source);
  }
  fetch.charge.set(bytes);
  fetch.lease = {};
  if (std::exchange(fetch.until, until) != until) deps_.deadlines.set(until, fetch);
  return true;
}

void DelayedFetches::watch(Fetch& fetch, Source& source) {
  std::ranges::for_each(source.read.outcomes, drop_records);
  source.watch = new_id();
  const WatchId id{fetch.id, source.watch};
  WatchListener* const listener = this;
  if (source.core == deps_.self)
    return deps_.reads.watch(id, *listener, source.read.options, std::move(source.read.seen));
  deps_.cores.post(source.core, [manager = fetch.managers[source.core], id, listener, options = source.read.options,
                                 seen = std::move(source.read.seen)]() mutable {
    manager->reads().watch(id, *listener, std::move(options), std::move(seen));
  });
}

void DelayedFetches::unwatch(Fetch& fetch, Source& source) {
  if (source.watch == 0) return;
  const WatchId id{fetch.id, std::exchange(source.watch, 0)};
  if (source.core == deps_.self) return deps_.reads.unwatch(id);
  deps_.cores.post(
      source.core, [manager = fetch.managers[source.core], id] { manager->reads().unwatch(id); }, Wake::no);
}

void DelayedFetches::respond(Fetch& fetch) {
  HW_CHECK(!fetch.wait.is_reading());
  std::vector<ReadOutcome> outcomes;
  for (Source& source : fetch.sources) {
    unwatch(fetch, source);
    if (source.read.is_open) deps_.reads.complete(source.read);
    if (outcomes.empty()) {
      outcomes = std::move(source.read.outcomes);
    } else {
      std::ranges::move(source.read.outcomes, std::back_inserter(outcomes));
    }
  }
  if (fetch.sources.size() > 1) {
    std::ranges::sort(outcomes, {}, [](const ReadOutcome& outcome) { return outcome.part.rank; });
    apply_limits(outcomes, fetch.options.max_bytes);
  }
  if (fetch.session != nullptr) {
    fetch.session->stop_waiting();
    fetch.session->note_response(reactor_.now());
  }
  if (fetch.options.reservation != nullptr && fetch.promise.wanted()) {
    fetch.lease.resize(size_of_all(outcomes));
    *fetch.options.reservation = std::move(fetch.lease);
  }
  fetch.promise.complete(std::move(outcomes));
  const std::uint64_t id = fetch.id;
  fetches_.erase(id);
}

}  // namespace highwater::engine
