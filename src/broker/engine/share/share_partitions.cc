#include "broker/engine/share/share_partitions.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/engine/replication/replica_manager/core_read.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"

namespace highwater::engine {

namespace {

// Ends a reservation whose reads hang. Each share partition has at most one read.
class LeaseExpiry final : public Deadline {
 public:
  explicit LeaseExpiry(io::MemoryPool::Lease& lease) : lease_(lease) {}
  void on_deadline() override { lease_.resize(0); }

 private:
  io::MemoryPool::Lease& lease_;
};

}  // namespace

struct SharePartitions::Fetch {
  ShareCaller caller;
  std::vector<TopicPartition> parts;
  std::vector<ShareFetchOutcome> outcomes;  // a part that has failed is not tried again
  std::size_t failures = 0;
  bool has_records = false;
  // Kafka completes a fetch that waits for loads with the first partition alone, and librdkafka's tests rely on that.
  bool takes_one_partition = false;
};

// One wait of a fetch for any of its partitions. It is kept during the following attempt, so that other fetches are not
// woken for the same records.
class SharePartitions::Wait final : private Deadline {
 public:
  Wait(SharePartitions& owner, const Fetch& fetch, Instant deadline, io::Promise<io::Done> promise)
      : owner_(owner), id_(owner.deps_.self, ++owner.last_wait_), promise_(std::move(promise)) {
    owner_.waits_.emplace(id_.second, this);
    owner_.deadlines_.set(deadline, *this);
    for (const CoreParts& parts : owner_.split(fetch)) watch(fetch, parts);
  }
  ~Wait() {
    owner_.waits_.erase(id_.second);
    for (const CoreIndex core : cores_)
      owner_.node().post(core, [id = id_](SharePartitions& there) { there.leader().unwatch(id); });
  }

  void on_deadline() override {
    if (promise_.pending()) promise_.complete({});
  }

 private:
  void watch(const Fetch& fetch, const CoreParts& parts) {
    const ShareCaller& caller = fetch.caller;
    std::vector<ShareLeader::Watched> watched;
    watched.reserve(parts.indexes.size());
    for (const std::size_t i : parts.indexes) watched.push_back({fetch.parts[i], fetch.outcomes[i].awaits_load});
    cores_.push_back(parts.core);
    const auto on_ready = [node = &owner_.node(), id = id_, core = parts.core] {
      if (core == id.first) return node->on(core)->wake(id.second);
      node->post(id.first, [id](SharePartitions& home) { home.wake(id.second); });
    };
    if (parts.core == id_.first) return owner_.leader().watch(id_, caller, watched, on_ready);
    owner_.node().post(parts.core, [id = id_, caller, watched = std::move(watched), on_ready](SharePartitions& there) {
      there.leader().watch(id, caller, watched, on_ready);
    });
  }

  SharePartitions& owner_;
  ShareLeader::WatchId id_;
  io::Promise<io::Done> promise_;
  std::vector<CoreIndex> cores_;
};

SharePartitions::SharePartitions(Deps deps)
    : deps_(std::move(deps)),
      reactor_(deps_.cores.reactor(deps_.self)),
      leader_(
          std::make_unique<ShareLeader>(ShareLeader::Deps{reactor_, deps_.replicas, deps_.partitions, deps_.persister,
                                                          deps_.image, deps_.dead_letter_topics, deps_.logger})),
      deadlines_(reactor_),
      tasks_(reactor_.ready()) {
  node().on(deps_.self) = this;
}

SharePartitions::~SharePartitions() { node().on(deps_.self) = nullptr; }

std::optional<CoreIndex> SharePartitions::owner_of_all(const std::vector<TopicPartition>& parts) const {
  std::optional<CoreIndex> common;
  for (const TopicPartition& part : parts) {
    const CoreIndex core = owner_of(deps_.cores, *deps_.image, part);
    if (common && *common != core) return std::nullopt;
    common = core;
  }
  return common;
}

std::vector<SharePartitions::CoreParts> SharePartitions::split(const Fetch& fetch) const {
  std::vector<CoreParts> all;
  for (std::size_t i = 0; i < fetch.parts.size(); ++i) {
    if (fetch.outcomes[i].error != ErrorCode::none) continue;
    const CoreIndex core = owner_of(deps_.cores, *deps_.image, fetch.parts[i]);
    auto parts = fetch.takes_one_partition ? all.end() : std::ranges::find(all, core, &CoreParts::core);
    if (parts == all.end()) parts = all.insert(parts, CoreParts{core});
    parts->indexes.push_back(i);
    parts->partitions.push_back(fetch.parts[i]);
  }
  return all;
}

io::Task<std::vector<ShareFetchOutcome>> SharePartitions::fetch(ShareCaller caller, std::vector<TopicPartition> parts,
                                                                ShareFetchOptions options) {
  const std::size_t count = parts.size();
  Fetch call{std::move(caller), std::move(parts), std::vector<ShareFetchOutcome>(count)};
  std::optional<Wait> wait;
  for (;;) {
    const std::size_t failures_before = call.failures;
    const bool has_waited = wait.has_value();
    if (options.min_bytes > 1) {
      wait.reset();  // other fetches may need less
      co_await wait_for_min_bytes(call, options);
    }
    if (options.reservation != nullptr) {
      co_await acquire_reserved(call, options.budget, *options.reservation);
    } else {
      co_await acquire(call, options.budget);
    }
    wait.reset();
    call.takes_one_partition = false;
    const bool is_readable = std::ranges::any_of(
        call.outcomes, [](const ShareFetchOutcome& outcome) { return outcome.next_offset != no_offset; });
    if (call.has_records || call.failures == count || (has_waited && call.failures > failures_before)) break;
    if ((options.min_bytes == 0 && is_readable) || reactor_.now() >= options.deadline) break;
    if (call.caller.member->closed) break;
    // A long run of aborted records is skipped without any wait; the other requests need their turn (rule L1).
    if (has_waited) co_await reactor_.sleep_until(reactor_.now());
    auto [promise, woken] = reactor_.make_future<io::Done>();
    wait.emplace(*this, call, options.deadline, std::move(promise));
    co_await std::move(woken);
    call.takes_one_partition = !is_readable;
  }
  co_return std::move(call.outcomes);
}

io::Task<void> SharePartitions::acquire(Fetch& fetch, ShareBudget budget) {
  using Outcomes = std::vector<ShareFetchOutcome>;
  for (CoreParts& parts : split(fetch)) {
    auto work = [node = deps_.node, core = parts.core, caller = fetch.caller, partitions = std::move(parts.partitions),
                 budget](Reply<Outcomes> reply) mutable {
      if (SharePartitions* there = node->on(core))
        there->leader().acquire(std::move(caller), std::move(partitions), budget, std::move(reply));
    };
    Outcomes outcomes = co_await deps_.cores.call<Outcomes>(deps_.self, parts.core, std::move(work));
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      budget.spend(outcomes[i]);
      if (outcomes[i].error != ErrorCode::none) ++fetch.failures;
      fetch.has_records = fetch.has_records || !outcomes[i].acquired.empty();
      fetch.outcomes[parts.indexes[i]] = std::move(outcomes[i]);
    }
    if (fetch.takes_one_partition && fetch.has_records) break;
  }
}

// Afterwards the reservation covers the acquired records and no more.
io::Task<void> SharePartitions::acquire_reserved(Fetch& fetch, ShareBudget budget, io::MemoryPool::Lease& reservation) {
  FetchMemory& memory = deps_.replicas.fetch_memory();
  const std::size_t max_bytes = budget.max_bytes;
  std::size_t needs_bytes = 0;
  do {
    budget.memory_bytes = std::max(memory.allowance(no_node, max_bytes), needs_bytes);
    budget.max_bytes = std::min(max_bytes, budget.memory_bytes);
    reservation = co_await memory.reserve(no_node, budget.memory_bytes);
    LeaseExpiry expiry(reservation);
    deadlines_.set(reactor_.now() + reservation_life, expiry);
    co_await acquire(fetch, budget);
    std::size_t bytes = 0;
    needs_bytes = 0;
    for (ShareFetchOutcome& outcome : fetch.outcomes) {
      bytes += outcome.bytes;
      needs_bytes = std::max(needs_bytes, std::exchange(outcome.needs_bytes, 0));
    }
    reservation.resize(bytes);
  } while (needs_bytes != 0 && !fetch.has_records);
}

// Finds where each partition would begin, and waits there like an ordinary fetch.
io::Task<void> SharePartitions::wait_for_min_bytes(Fetch& fetch, const ShareFetchOptions& options) {
  const ShareBudget nothing;
  co_await acquire(fetch, nothing);
  std::vector<ReadPart> parts;
  for (std::size_t i = 0; i < fetch.parts.size(); ++i) {
    const Offset next = fetch.outcomes[i].next_offset;
    if (next != no_offset)
      parts.push_back({.partition = fetch.parts[i], .offset = next, .max_bytes = options.min_bytes});
  }
  const bool only_committed = fetch.caller.settings.read_committed;
  io::MemoryPool::Lease reservation;
  const ReadOptions read{.isolation = only_committed ? Isolation::read_committed : Isolation::read_uncommitted,
                         .min_bytes = options.min_bytes,
                         .max_bytes = options.min_bytes,
                         .deadline = options.deadline,
                         .may_stay_in_file = true,
                         .reservation = &reservation};
  co_await deps_.partitions.read(std::move(parts), read);
}

void SharePartitions::wake(std::uint64_t wait) {
  if (const auto found = waits_.find(wait); found != waits_.end()) found->second->on_deadline();
}

io::Future<std::vector<ShareError>> SharePartitions::acknowledge(const ShareCaller& caller,
                                                                 std::vector<ShareAcks> parts) {
  std::vector<CoreIndex> owners;
  std::map<CoreIndex, std::vector<ShareAcks>> by_core;
  for (ShareAcks& part : parts) {
    owners.push_back(owner_of(deps_.cores, *deps_.image, part.partition));
    by_core[owners.back()].push_back(std::move(part));
  }
  if (by_core.empty()) return io::Future<std::vector<ShareError>>::ready({});
  if (by_core.size() == 1) return acknowledge_on(owners.front(), caller, std::move(by_core.begin()->second));
  std::map<CoreIndex, io::Future<std::vector<ShareError>>> calls;
  for (auto& [core, own] : by_core) calls.emplace(core, acknowledge_on(core, caller, std::move(own)));
  auto [promise, future] = reactor_.make_future<std::vector<ShareError>>();
  tasks_.spawn(gather(std::move(owners), std::move(calls), std::move(promise)));
  return std::move(future);
}

io::Future<std::vector<ShareError>> SharePartitions::acknowledge_on(CoreIndex core, const ShareCaller& caller,
                                                                    std::vector<ShareAcks> parts) {
  using Errors = std::vector<ShareError>;
  return deps_.cores.call<Errors>(
      deps_.self, core, [node = deps_.node, core, caller, parts = std::move(parts)](Reply<Errors> reply) mutable {
        if (SharePartitions* there = node->on(core))
          there->leader().acknowledge(caller, std::move(parts), std::move(reply));
      });
}

io::Task<void> SharePartitions::gather(std::vector<CoreIndex> owners,
                                       std::map<CoreIndex, io::Future<std::vector<ShareError>>> calls,
                                       io::Promise<std::vector<ShareError>> promise) {
  std::vector<ShareError> errors(owners.size());
  for (auto& [core, call] : calls) {
    std::vector<ShareError> own = co_await std::move(call);
    auto next = own.begin();
    for (std::size_t i = 0; i < owners.size(); ++i)
      if (owners[i] == core) errors[i] = std::move(*next++);
  }
  promise.complete(std::move(errors));
}

}  // namespace highwater::engine
