#include "broker/engine/replication/replica_manager/partition_router.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/idle_reads.h"
#include "broker/engine/replication/replica_manager/read_wait.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/replication/replica_manager/scatter_gather.h"

namespace highwater::engine {

PartitionRouter::PartitionRouter(Cores& cores, CoreIndex self, std::vector<ReplicaManager*> managers,
                                 const metadata::ImageHandle& image)
    : cores_(cores), self_(self), managers_(std::move(managers)), image_(image), tasks_(cores.reactor(self).ready()) {}

namespace {

template <class Part>
std::optional<CoreIndex> common_owner(const Cores& cores, const metadata::MetadataImage& image,
                                      const std::vector<Part>& parts) {
  std::optional<CoreIndex> common;
  for (const Part& part : parts) {
    const CoreIndex owner = owner_of(cores, image, part.partition);
    if (common && *common != owner) return std::nullopt;
    common = owner;
  }
  return common;
}

}  // namespace

std::optional<CoreIndex> PartitionRouter::owner_of_all(const std::vector<AppendPart>& parts) const {
  return common_owner(cores_, *image_, parts);
}

std::optional<CoreIndex> PartitionRouter::owner_of_all(const std::vector<ReadPart>& parts) const {
  return common_owner(cores_, *image_, parts);
}

io::Future<std::vector<AppendOutcome>> PartitionRouter::append(std::vector<AppendPart> parts, AppendOptions options) {
  if (parts.empty()) return io::Future<std::vector<AppendOutcome>>::ready({});
  if (cores_.count() == 1) return append_on(self_, std::move(parts), options);
  std::vector<SubRequest> sub_requests = split(parts);
  if (sub_requests.size() == 1) return append_on(sub_requests.front().core, std::move(parts), options);
  auto [promise, future] = cores_.reactor(self_).make_future<std::vector<AppendOutcome>>();
  tasks_.spawn(gather_appends(std::move(sub_requests), std::move(parts), options, std::move(promise)));
  return std::move(future);
}

io::Task<void> PartitionRouter::gather_appends(std::vector<SubRequest> sub_requests, std::vector<AppendPart> parts,
                                               AppendOptions options, io::Promise<std::vector<AppendOutcome>> promise) {
  std::vector<AppendOutcome> outcomes(parts.size());
  std::vector<io::Future<std::vector<AppendOutcome>>> calls;
  for (const SubRequest& sub_request : sub_requests)
    calls.push_back(append_on(sub_request.core, pick(parts, sub_request.parts), options));
  for (std::size_t i = 0; i < sub_requests.size(); ++i) {
    auto done = co_await std::move(calls[i]);
    put_back(outcomes, std::move(done), sub_requests[i].parts);
  }
  promise.complete(std::move(outcomes));
}

io::Future<std::vector<AppendOutcome>> PartitionRouter::append_on(CoreIndex core, std::vector<AppendPart> parts,
                                                                  AppendOptions options) {
  using Outcomes = std::vector<AppendOutcome>;
  return cores_.call<Outcomes>(
      self_, core, [manager = managers_[core], parts = std::move(parts), options](Reply<Outcomes> reply) mutable {
        manager->append(std::move(parts), options, std::move(reply));
      });
}

replica::DiskState PartitionRouter::disk_state() const { return managers_[self_]->disk_state(); }

Duration PartitionRouter::remote_fetch_wait() const {
  const RemoteReader* const reader = managers_[self_]->hosted().remote_reader();
  return reader != nullptr ? reader->fetch_max_wait() : Duration{};
}

bool PartitionRouter::append_here(AppendCall& call) { return managers_[self_]->append_here(call); }

io::Future<std::vector<ReadOutcome>> PartitionRouter::read_on(CoreIndex core, std::vector<ReadPart> parts,
                                                              ReadOptions options, std::uint64_t watch) {
  using Outcomes = std::vector<ReadOutcome>;
  return cores_.call<Outcomes>(
      self_, core,
      [manager = managers_[core], parts = std::move(parts), options, watch](Reply<Outcomes> reply) mutable {
        manager->read(std::move(parts), options, watch, std::move(reply));
      });
}

io::Future<std::vector<OffsetResult>> PartitionRouter::find_on(CoreIndex core, std::vector<OffsetQuery> queries,
                                                               Isolation isolation) {
  using Results = std::vector<OffsetResult>;
  return cores_.call<Results>(
      self_, core, [manager = managers_[core], queries = std::move(queries), isolation](Reply<Results> reply) mutable {
        manager->find_offsets(std::move(queries), isolation, std::move(reply));
      });
}

io::Task<void> PartitionRouter::settled() {
  std::vector<io::Future<io::Done>> waiting;
  for (CoreIndex core = 0; core < cores_.count(); ++core)
    waiting.push_back(cores_.call<io::Done>(
        self_, core, [manager = managers_[core]](Reply<io::Done> reply) { manager->when_settled(std::move(reply)); }));
  for (io::Future<io::Done>& one : waiting) co_await std::move(one);
}

io::Future<std::vector<ReadOutcome>> PartitionRouter::read(std::vector<ReadPart> parts, ReadOptions options) {
  if (cores_.count() == 1 && !parts.empty()) return read_on(self_, std::move(parts), std::move(options), 0);
  std::vector<SubRequest> sub_requests = split(parts);
  return read_split(std::move(sub_requests), std::move(parts), std::move(options));
}

// In the order of this core's reads.
template <class Work>
void PartitionRouter::with_sessions(CoreIndex core, Work work) {
  if (core == self_) return work(managers_[core]->read_sessions());
  cores_.post(core, [manager = managers_[core], work = std::move(work)] { work(manager->read_sessions()); });
}

void PartitionRouter::add_cores(std::vector<SubRequest>& sub_requests, const std::vector<CoreIndex>& cores) {
  for (const CoreIndex core : cores)
    if (std::ranges::find(sub_requests, core, &SubRequest::core) == sub_requests.end())
      sub_requests.push_back({core, {}});
}

io::Future<std::vector<ReadOutcome>> PartitionRouter::read_in_session(ReadSession& session, std::vector<ReadPart> parts,
                                                                      ReadOptions options) {
  if (session.id == 0) session.id = ++last_session_ * cores_.count() + self_;
  options.session = session.id;
  if (cores_.count() == 1 && !session.cores.empty()) return read_on(self_, std::move(parts), std::move(options), 0);
  std::vector<SubRequest> sub_requests = split(parts);
  for (const SubRequest& sub_request : sub_requests) {
    if (std::ranges::find(session.cores, sub_request.core) != session.cores.end()) continue;
    session.cores.push_back(sub_request.core);
    with_sessions(sub_request.core, [id = session.id](ReadSessions& sessions) { sessions.begin(id); });
  }
  add_cores(sub_requests, session.cores);
  return read_split(std::move(sub_requests), std::move(parts), std::move(options));
}

void PartitionRouter::forget(const ReadSession& session, const std::vector<TopicPartition>& idle) {
  if (idle.empty()) return;
  for (const CoreIndex core : session.cores)
    with_sessions(core, [id = session.id, idle](ReadSessions& sessions) { sessions.forget(id, idle); });
}

void PartitionRouter::end(const ReadSession& session) {
  for (const CoreIndex core : session.cores)
    with_sessions(core, [id = session.id](ReadSessions& sessions) { sessions.end(id); });
}

io::Future<std::vector<ReadOutcome>> PartitionRouter::read_split(std::vector<SubRequest> sub_requests,
                                                                 std::vector<ReadPart> parts, ReadOptions options) {
  // Without parts there is nothing to wake it; Kafka answers such a fetch at once.
  if (sub_requests.empty()) return io::Future<std::vector<ReadOutcome>>::ready({});
  if (sub_requests.size() == 1) return read_on(sub_requests.front().core, std::move(parts), options, 0);
  auto [promise, future] = cores_.reactor(self_).make_future<std::vector<ReadOutcome>>();
  tasks_.spawn(gather_reads(std::move(sub_requests), std::move(parts), options, std::move(promise)));
  return std::move(future);
}

namespace {

// Each core applied the size limits to its own parts; this applies them across all parts, in order. Returns the bytes
// that count towards min_bytes.
std::size_t apply_limits(std::vector<ReadOutcome>& outcomes, const std::vector<ReadPart>& parts,
                         std::size_t max_bytes) {
  std::size_t total = 0;
  std::size_t readable = 0;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    ReadOutcome& outcome = outcomes[i];
    const std::size_t size = outcome.size();
    readable += outcome.readable;
    if (total != 0 && (total + size > max_bytes || size > parts[i].max_bytes)) {
      outcome.records.clear();
      outcome.file = {};
      outcome.aborted.clear();
      continue;
    }
    total += size;
  }
  return readable;
}

}  // namespace

// In a session, the idle partitions that have changed are added to `parts` and `sub_requests`.
io::Task<std::vector<ReadOutcome>> PartitionRouter::read_round(std::vector<SubRequest>& sub_requests,
                                                               std::vector<ReadPart>& parts, ReadOptions options,
                                                               LastRound last) {
  using Call = io::Future<std::vector<ReadOutcome>>;
  // A core with records is read again, since apply_limits() may have dropped some.
  const auto is_empty = [&](std::size_t i) {
    return last.outcomes[i].readable == 0 && !last.outcomes[i].awaits_remote;
  };
  std::vector<Call> calls;
  std::vector<CoreIndex> cores;
  for (const SubRequest& sub_request : sub_requests) {
    const bool is_known = std::ranges::find(last.unchanged, sub_request.core) != last.unchanged.end() &&
                          std::ranges::all_of(sub_request.parts, is_empty);
    calls.push_back(is_known ? Call::ready(pick(last.outcomes, sub_request.parts))
                             : read_on(sub_request.core, copy(parts, sub_request.parts), options, 0));
    cores.push_back(sub_request.core);
  }
  std::vector<ReadOutcome> outcomes(options.session == 0 ? parts.size() : 0);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    auto done = co_await std::move(calls[i]);
    if (options.session == 0) {
      put_back(outcomes, std::move(done), sub_requests[i].parts);
    } else {
      outcomes.insert(outcomes.end(), std::move_iterator(done.begin()), std::move_iterator(done.end()));
    }
  }
  if (options.session == 0) co_return outcomes;
  std::ranges::sort(outcomes, {}, [](const ReadOutcome& outcome) { return outcome.part.rank; });
  parts.clear();
  for (const ReadOutcome& outcome : outcomes) parts.push_back(outcome.part);
  sub_requests = split(parts);
  add_cores(sub_requests, cores);
  co_return outcomes;
}

io::Task<void> PartitionRouter::gather_reads(std::vector<SubRequest> sub_requests, std::vector<ReadPart> parts,
                                             ReadOptions options, io::Promise<std::vector<ReadOutcome>> promise) {
  io::Reactor& reactor = cores_.reactor(self_);
  ReadOptions at_once = options;
  at_once.deadline = at_once.remote_deadline = reactor.now();
  LastRound last;
  for (;;) {
    auto outcomes = co_await read_round(sub_requests, parts, at_once, std::move(last));
    at_once.has_arrived_now = options.has_arrived_now = false;
    const std::size_t bytes = apply_limits(outcomes, parts, options.max_bytes);
    const Instant until = waits_until(outcomes, bytes, options);
    if (until <= reactor.now() || !promise.wanted()) {
      promise.complete(std::move(outcomes));
      co_return;
    }
    std::vector<ReadPart> behind = parts;
    for (std::size_t i = 0; i < behind.size(); ++i) {
      if (outcomes[i].readable_end <= behind[i].offset || outcomes[i].awaits_remote) continue;
      behind[i].offset = outcomes[i].readable_end;
      behind[i].last_fetched_epoch = no_epoch;  // it belonged to the previous offset
    }
    ReadOptions watching = options;
    watching.deadline = watching.remote_deadline = until;
    auto unchanged = co_await wait_for_change(sub_requests, std::move(behind), std::move(watching));
    // A watch does not report every new offset, so a fetch that ends empty asks all cores.
    if (until <= reactor.now()) unchanged.clear();
    last = {std::move(outcomes), std::move(unchanged)};
  }
}

// The first core that has something new ends the round for all.
struct PartitionRouter::WatchRound {
  std::uint64_t round = 0;
  io::Promise<io::Done> promise;
  std::vector<CoreIndex> unchanged = {};
};

io::Task<std::vector<CoreIndex>> PartitionRouter::wait_for_change(std::vector<SubRequest> sub_requests,
                                                                  std::vector<ReadPart> parts, ReadOptions options) {
  auto [promise, future] = cores_.reactor(self_).make_future<io::Done>();
  WatchRound watched{++last_watch_, std::move(promise)};
  // The number is unique on this node, so that a round of one core never cancels that of another.
  const std::uint64_t watch = watched.round << 8 | self_;
  rounds_.push_back(&watched);
  options.min_bytes = 1;
  for (const auto& [core, which] : sub_requests) {
    watched.unchanged.push_back(core);
    tasks_.spawn(watch_one(read_on(core, copy(parts, which), options, watch), watched.round, core));
  }
  co_await std::move(future);
  std::erase(rounds_, &watched);
  for (const CoreIndex core : watched.unchanged) {
    if (core == self_) {
      managers_[core]->cancel_read(watch);
    } else {
      cores_.post(core, [manager = managers_[core], watch] { manager->cancel_read(watch); }, Wake::no);
    }
  }
  co_return std::move(watched.unchanged);
}

io::Task<void> PartitionRouter::watch_one(io::Future<std::vector<ReadOutcome>> read, std::uint64_t round,
                                          CoreIndex core) {
  auto outcomes = co_await std::move(read);
  for (WatchRound* watched : rounds_) {
    if (watched->round != round) continue;
    std::erase(watched->unchanged, core);
    if (watched->promise.pending()) watched->promise.complete({});
  }
}

io::Future<std::vector<OffsetResult>> PartitionRouter::find_offsets(std::vector<OffsetQuery> queries,
                                                                    Isolation isolation) {
  std::vector<SubRequest> sub_requests = split(queries);
  if (sub_requests.empty()) return io::Future<std::vector<OffsetResult>>::ready({});
  if (sub_requests.size() == 1) return find_on(sub_requests.front().core, std::move(queries), isolation);
  auto [promise, future] = cores_.reactor(self_).make_future<std::vector<OffsetResult>>();
  tasks_.spawn(gather_offsets(std::move(sub_requests), std::move(queries), isolation, std::move(promise)));
  return std::move(future);
}

io::Task<void> PartitionRouter::gather_offsets(std::vector<SubRequest> sub_requests, std::vector<OffsetQuery> queries,
                                               Isolation isolation, io::Promise<std::vector<OffsetResult>> promise) {
  std::vector<OffsetResult> results(queries.size());
  std::vector<io::Future<std::vector<OffsetResult>>> calls;
  for (const SubRequest& sub_request : sub_requests)
    calls.push_back(find_on(sub_request.core, copy(queries, sub_request.parts), isolation));
  for (std::size_t i = 0; i < sub_requests.size(); ++i) {
    auto done = co_await std::move(calls[i]);
    put_back(results, std::move(done), sub_requests[i].parts);
  }
  promise.complete(std::move(results));
}

}  // namespace highwater::engine
