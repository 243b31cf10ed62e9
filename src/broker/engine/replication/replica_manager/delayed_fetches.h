// The fetches that have begun on one core, wherever their partitions are. Each has a replica::FetchWait, and this
// carries out its steps: it reserves memory, has the cores read or watch, and merges their outcomes. A fetch of this
// core's partitions that finds its records in memory needs no coroutine and no message. Kafka:
// ReplicaManager.fetchMessages and its purgatory.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/engine/replication/replica_manager/deadlines.h"
#include "broker/engine/replication/replica_manager/read_processor.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/replica/fetch_wait.h"
#include "common/foundation/base/counted_charge.h"

namespace highwater::engine {

class DeferredLogs;
class ReplicaManager;

class DelayedFetches final : private WatchListener {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    ReplicaManager& manager;
    ReadProcessor& reads;
    const DeferredLogs& deferred;
    FetchMemory& memory;
    Deadlines& deadlines;
  };
  struct CoreParts {
    CoreIndex core = 0;
    std::vector<ReadPart> parts = {};  // ordered by rank
  };
  struct Request {
    absl::InlinedVector<CoreParts, 1> cores = {};  // each at most once
    ReadOptions options = {};
    std::span<ReplicaManager* const> managers = {};  // by core; not needed for this core
    // Of a session that has partitions on other cores. Those that it names are added to `cores`.
    std::shared_ptr<SessionWatch> session = nullptr;
  };

  explicit DelayedFetches(const Deps& deps);

  // The outcomes are ordered by rank. If `id` is given, it receives the argument for end_wait().
  io::Future<std::vector<ReadOutcome>> start(Request request, std::uint64_t* id = nullptr);
  // The fetch responds with what there is now, unless it has responded already.
  void end_wait(std::uint64_t id);

 private:
  struct Source {
    CoreIndex core = 0;
    CoreRead read;
    std::uint64_t watch = 0;      // 0 while it is being read
    std::size_t needs_bytes = 0;  // for its first batch, beyond the allowance
    bool is_idle = false;         // its core reports to the SessionWatch instead
  };
  struct Fetch final : Deadline {
    Fetch(DelayedFetches& in, std::uint64_t number, const replica::FetchWait::Terms& terms)
        : owner(in), id(number), wait(terms) {}
    void on_deadline() override;

    DelayedFetches& owner;
    std::uint64_t id;
    replica::FetchWait wait;
    absl::InlinedVector<Source, 1> sources;  // numbered as in `wait`; none is added during a read
    ReadOptions options;
    std::span<ReplicaManager* const> managers;
    std::shared_ptr<SessionWatch> session;
    FetchMemory::Lease lease;  // covers the records of all sources; empty during a wait, and once it has expired
    Instant until;             // of the wait, while the Deadline is set for that
    bool has_begun = false;    // its first step was taken
    io::Promise<std::vector<ReadOutcome>> promise;
    CountedCharge<StateKind::waiting_fetches> charge;  // the lists of its sources, from its first wait on
  };

  void on_watched_change(CoreIndex core, WatchId id, const replica::FetchWait::Change& change) override;
  void take_change(WatchId id, const replica::FetchWait::Change& change);
  std::uint64_t new_id() { return (++last_id_ * deps_.cores.count()) + deps_.self; }
  Fetch* find(std::uint64_t id);
  void add_source(Fetch& fetch, CoreIndex core, std::vector<ReadPart> parts);
  void take_reports(Fetch& fetch);
  void wake(Fetch& fetch);
  void run(Fetch& fetch);

  bool begin_reads(Fetch& fetch);
  std::size_t plan_memory(Fetch& fetch, std::size_t count) const;
  void expire_lease_later(Fetch& fetch);
  io::Task<void> read_on_cores(Fetch& fetch, std::size_t awaited_bytes);
  io::Task<void> run_after(Fetch& fetch, io::Task<void> reads);
  void end_reads(Fetch& fetch);

  bool park(Fetch& fetch, Instant until);
  void watch(Fetch& fetch, Source& source);
  void unwatch(Fetch& fetch, Source& source);
  void respond(Fetch& fetch);

  const Deps deps_;
  io::Reactor& reactor_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, Fetch> fetches_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
