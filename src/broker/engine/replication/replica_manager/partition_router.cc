#include "broker/engine/replication/replica_manager/partition_router.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/append_waits.h"
#include "broker/engine/replication/replica_manager/idle_reads.h"
#include "broker/engine/replication/replica_manager/read_wait.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/replication/replica_manager/scatter_gather.h"
#include "broker/engine/replication/replica_manager/session_watch.h"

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
  const auto serve = [options](ReplicaManager& manager, std::vector<AppendPart> share,
                               Reply<std::vector<AppendOutcome>> reply) {
    manager.append(std::move(share), options, std::move(reply));
  };
  auto outcomes = co_await gather<AppendOutcome>(std::move(sub_requests), std::move(parts), serve);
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

AppendWait PartitionRouter::longest_wait(const AppendCall& call) const {
  AppendWait longest;
  for (const AppendCall::Part& part : call.parts) {
    const AppendWait wait =
        managers_[owner_of(cores_, *image_, part.id)]->append_waits().find(part.id, call.options.deadline);
    if (wait.disk + wait.replication > longest.disk + longest.replication) longest = wait;
  }
  return longest;
}

io::Future<std::vector<ReadOutcome>> PartitionRouter::read_on(CoreIndex core, std::vector<ReadPart> parts,
                                                              ReadOptions options, std::uint64_t watch) {
  using Outcomes = std::vector<ReadOutcome>;
  if (options.reservation != nullptr) {
    HW_CHECK(core == self_);
    auto [promise, future] = cores_.reactor(self_).make_future<Outcomes>();
    tasks_.spawn(read_reserved(std::move(parts), std::move(options), std::move(promise)));
    return std::move(future);
  }
  return cores_.call<Outcomes>(
      self_, core,
      [manager = managers_[core], parts = std::move(parts), options, watch](Reply<Outcomes> reply) mutable {
        manager->read(std::move(parts), options, watch, std::move(reply));
      });
}

// The lease lasts as long as the read, even if the caller leaves.
io::Task<void> PartitionRouter::read_reserved(std::vector<ReadPart> parts, ReadOptions options,
                                              io::Promise<std::vector<ReadOutcome>> promise) {
  using Outcomes = std::vector<ReadOutcome>;
  FetchMemory::Lease lease;
  FetchMemory::Lease* const reservation = std::exchange(options.reservation, &lease);
  auto reading = cores_.call<Outcomes>(self_, self_, [&](Reply<Outcomes> reply) {
    managers_[self_]->read(std::move(parts), std::move(options), 0, std::move(reply));
  });
  auto outcomes = co_await std::move(reading);
  if (promise.wanted()) *reservation = std::move(lease);
  promise.complete(std::move(outcomes));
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
  return read_split(std::move(sub_requests), std::move(parts), std::move(options), nullptr);
}

// In the order of this core's reads.
template <class Work>
void PartitionRouter::with_sessions(CoreIndex core, Work work, Wake wake) {
  if (core == self_) return work(managers_[core]->read_sessions());
  cores_.post(core, [manager = managers_[core], work = std::move(work)] { work(manager->read_sessions()); }, wake);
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
  options.number = ++session.reads;
  if (cores_.count() == 1 && !session.cores.empty()) return read_on(self_, std::move(parts), std::move(options), 0);
  if (cores_.count() > 1 && session.watch == nullptr) session.watch = std::make_shared<SessionWatch>();
  std::vector<SubRequest> sub_requests = split(parts);
  for (const SubRequest& sub_request : sub_requests) {
    const CoreIndex core = sub_request.core;
    if (std::ranges::find(session.cores, core) != session.cores.end()) continue;
    session.cores.push_back(core);
    with_sessions(core, [id = session.id, watch = session.watch, core](ReadSessions& sessions) {
      sessions.begin(id, watch, core);
    });
  }
  if (session.cores.size() == 1 && session.cores.front() == self_)
    return read_on(self_, std::move(parts), std::move(options), 0);
  if (session.cores.empty()) return io::Future<std::vector<ReadOutcome>>::ready({});
  // The end of the lease is no event of the partitions. Every core has a copy of the same lease.
  if (options.replica < 0 && !managers_[self_]->lease().is_held()) add_cores(sub_requests, session.cores);
  return read_split(std::move(sub_requests), std::move(parts), std::move(options), session.watch);
}

void PartitionRouter::recall(const ReadSession& session) {
  if (session.cores.empty()) return;
  if (session.cores.size() > 1 || session.cores.front() != self_) return session.watch->recall(session.reads);
  managers_[self_]->recall_read(session.id, session.reads);
}

void PartitionRouter::forget(const ReadSession& session, const std::vector<TopicPartition>& idle) {
  if (idle.empty()) return;
  for (const CoreIndex core : session.cores) {
    std::vector<TopicPartition> there;
    // The owner of a deleted topic's partition is no longer known.
    std::ranges::copy_if(idle, std::back_inserter(there), [&](const TopicPartition& partition) {
      const metadata::TopicImage* const topic = image_->find_topic(partition.topic_id);
      return topic == nullptr || owner_of(cores_, *topic, partition.index) == core;
    });
    if (there.empty()) continue;
    auto work = [id = session.id, there = std::move(there)](ReadSessions& sessions) { sessions.forget(id, there); };
    with_sessions(core, std::move(work), Wake::no);
  }
}

void PartitionRouter::end(const ReadSession& session) {
  for (const CoreIndex core : session.cores)
    with_sessions(core, [id = session.id](ReadSessions& sessions) { sessions.end(id); });
}

io::Future<std::vector<ReadOutcome>> PartitionRouter::read_split(std::vector<SubRequest> sub_requests,
                                                                 std::vector<ReadPart> parts, ReadOptions options,
                                                                 std::shared_ptr<SessionWatch> session) {
  // Without parts there is nothing to wake it; Kafka answers such a fetch at once.
  if (session == nullptr && sub_requests.empty()) return io::Future<std::vector<ReadOutcome>>::ready({});
  if (session == nullptr && sub_requests.size() == 1 &&
      (options.reservation == nullptr || sub_requests.front().core == self_))
    return read_on(sub_requests.front().core, std::move(parts), options, 0);
  auto [promise, future] = cores_.reactor(self_).make_future<std::vector<ReadOutcome>>();
  tasks_.spawn(
      gather_reads(std::move(sub_requests), std::move(parts), options, std::move(session), std::move(promise)));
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

// When the offset updates of a round must reach the follower.
Instant updates_due(const std::vector<ReadOutcome>& outcomes, Instant deferred_until) {
  const auto is_urgent = [](const ReadOutcome& one) { return one.has_offset_update && !one.may_defer_update; };
  if (std::ranges::any_of(outcomes, is_urgent)) return {};
  return std::ranges::any_of(outcomes, &ReadOutcome::has_offset_update) ? deferred_until : Instant::never();
}

// The parts, each from the offset behind what could be read.
std::vector<ReadPart> parts_behind(std::vector<ReadPart> parts, const std::vector<ReadOutcome>& outcomes) {
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (outcomes[i].readable_end <= parts[i].offset || outcomes[i].awaits_remote) continue;
    parts[i].offset = outcomes[i].readable_end;
    parts[i].last_fetched_epoch = no_epoch;  // it belonged to the previous offset
  }
  return parts;
}

// The first core that has something new ends the round for all.
struct WatchRound {
  void end() {
    if (promise.pending()) promise.complete({});
  }

  io::Promise<io::Done> promise;
  std::vector<CoreIndex> unchanged;
};

io::Task<void> end_round_after_read(WatchRound& round, io::Future<std::vector<ReadOutcome>> read, CoreIndex core) {
  auto outcomes = co_await std::move(read);
  std::erase(round.unchanged, core);
  round.end();
}

io::Task<void> end_round_after(WatchRound& round, io::Future<io::Done> timer) {
  co_await std::move(timer);
  round.end();
}

}  // namespace

// In a session, the idle partitions that have changed are added to `parts` and `sub_requests`.
io::Task<std::vector<ReadOutcome>> PartitionRouter::read_round(std::vector<SubRequest>& sub_requests,
                                                               std::vector<ReadPart>& parts, ReadOptions options,
                                                               LastRound last, FetchMemory::Lease* lease) {
  using Outcomes = std::vector<ReadOutcome>;
  // A core with records is read again, since apply_limits() may have dropped some.
  const auto is_empty = [&](std::size_t i) {
    return last.outcomes[i].readable == 0 && last.outcomes[i].needs_bytes == 0 && !last.outcomes[i].awaits_remote;
  };
  Outcomes outcomes(options.session == 0 ? parts.size() : 0);
  const auto add = [&](const SubRequest& sub_request, Outcomes share) {
    if (options.session == 0) return put_back(outcomes, std::move(share), sub_request.parts);
    outcomes.insert(outcomes.end(), std::move_iterator(share.begin()), std::move_iterator(share.end()));
  };
  std::vector<CoreWork<Outcomes>> reads;
  std::vector<const SubRequest*> asked;
  std::vector<CoreIndex> cores;
  std::vector<std::size_t> allowances(sub_requests.size(), SIZE_MAX);
  if (lease != nullptr) {
    FetchMemory& memory = managers_[self_]->fetch_memory();
    std::size_t sum = 0;
    for (std::size_t i = 0; i < sub_requests.size(); ++i) {
      const std::size_t wanted = FetchMemory::wanted_by(copy(parts, sub_requests[i].parts), options);
      allowances[i] = memory.allowance(options.replica, wanted, sub_requests.size());
      if (sub_requests[i].core == last.needy_core) allowances[i] += last.needs_bytes;
      sum += allowances[i];
    }
    if (last.needs_bytes != 0) {
      *lease = co_await memory.reserve(options.replica, sum);
    } else {
      *lease = memory.try_reserve(options.replica, sum).value_or(FetchMemory::Lease());
    }
    if (lease->bytes() == 0) std::ranges::fill(allowances, 0);
  }
  for (const SubRequest& sub_request : sub_requests) {
    options.memory_bytes = allowances[cores.size()];
    cores.push_back(sub_request.core);
    if (std::ranges::find(last.unchanged, sub_request.core) != last.unchanged.end() &&
        std::ranges::all_of(sub_request.parts, is_empty)) {
      add(sub_request, pick(last.outcomes, sub_request.parts));
      continue;
    }
    ReplicaManager* const manager = managers_[sub_request.core];
    auto read = [manager, share = copy(parts, sub_request.parts), options](Reply<Outcomes> reply) mutable {
      manager->read(std::move(share), options, 0, std::move(reply));
    };
    reads.push_back({sub_request.core, &manager->tasks(), std::move(read)});
    asked.push_back(&sub_request);
  }
  auto done = co_await call_jointly(cores_, self_, std::move(reads));
  for (std::size_t i = 0; i < done.size(); ++i) add(*asked[i], std::move(done[i]));
  if (options.session == 0) co_return outcomes;
  std::ranges::sort(outcomes, {}, [](const ReadOutcome& outcome) { return outcome.part.rank; });
  parts.clear();
  for (const ReadOutcome& outcome : outcomes) parts.push_back(outcome.part);
  sub_requests = split(parts);
  add_cores(sub_requests, cores);
  co_return outcomes;
}

io::Task<void> PartitionRouter::gather_reads(std::vector<SubRequest> sub_requests, std::vector<ReadPart> parts,
                                             ReadOptions options, std::shared_ptr<SessionWatch> session,
                                             io::Promise<std::vector<ReadOutcome>> promise) {
  io::Reactor& reactor = cores_.reactor(self_);
  FetchMemory::Lease* const reservation = std::exchange(options.reservation, nullptr);
  FetchMemory::Lease lease;
  ReadOptions at_once = options;
  at_once.deadline = at_once.remote_deadline = reactor.now();
  const Instant deferred_until = reactor.now() + watermark_delay;
  // Kept across the rounds, because a core counts an update as sent when it is read.
  Instant update_due = Instant::never();
  if (session != nullptr) session->note_fetch(reactor.now());
  LastRound last;
  for (;;) {
    if (session != nullptr) {
      const std::vector<CoreIndex> reported = session->take_reports();
      add_cores(sub_requests, reported);
      for (const CoreIndex core : reported) std::erase(last.unchanged, core);
    }
    auto outcomes =
        co_await read_round(sub_requests, parts, at_once, std::move(last), reservation != nullptr ? &lease : nullptr);
    at_once.has_arrived_now = options.has_arrived_now = false;
    const std::size_t bytes = apply_limits(outcomes, parts, options.max_bytes);
    update_due = std::min(update_due, updates_due(outcomes, deferred_until));
    if (const ReadOutcome* const lacking = lacking_memory(outcomes); lacking != nullptr && promise.wanted()) {
      const TopicPartition& partition = parts[static_cast<std::size_t>(lacking - outcomes.data())].partition;
      last = {{}, {}, lacking->needs_bytes, owner_of(cores_, *image_, partition)};
      lease = {};
      continue;
    }
    const Instant until = std::min(update_due, waits_until(outcomes, bytes, options, update_due));
    if (until <= reactor.now() || !promise.wanted() || (session != nullptr && session->is_recalled(options.number))) {
      if (session != nullptr) session->note_response(reactor.now());
      lease.resize(size_of_all(outcomes));
      if (reservation != nullptr && promise.wanted()) *reservation = std::move(lease);
      promise.complete(std::move(outcomes));
      co_return;
    }
    for (ReadOutcome& outcome : outcomes) {
      outcome.records.clear();
      outcome.file = {};
    }
    lease = {};
    // A core whose parts have all become idle reports to the session.
    std::vector<CoreIndex> unchanged;
    std::vector<SubRequest> watched;
    for (const SubRequest& sub_request : sub_requests) {
      if (std::ranges::all_of(sub_request.parts, [&](std::size_t i) { return outcomes[i].is_idle; })) {
        unchanged.push_back(sub_request.core);
      } else {
        watched.push_back(sub_request);
      }
    }
    ReadOptions watching = options;
    watching.memory_bytes = 0;
    watching.deadline = watching.remote_deadline = until;
    auto quiet =
        co_await wait_for_change(std::move(watched), parts_behind(parts, outcomes), std::move(watching), session);
    // A watch does not report every new offset, so a fetch that ends empty asks those cores again.
    if (until > reactor.now()) unchanged.insert(unchanged.end(), quiet.begin(), quiet.end());
    last = {std::move(outcomes), std::move(unchanged)};
  }
}

io::Task<std::vector<CoreIndex>> PartitionRouter::wait_for_change(std::vector<SubRequest> watched,
                                                                  std::vector<ReadPart> parts, ReadOptions options,
                                                                  std::shared_ptr<SessionWatch> session) {
  io::Reactor& reactor = cores_.reactor(self_);
  auto [promise, future] = reactor.make_future<io::Done>();
  const auto round = std::make_shared<WatchRound>();
  round->promise = std::move(promise);
  if (session != nullptr) {
    // Only this core may own the round, even for a moment.
    auto wake = [&cores = cores_, home = self_, waiting = std::weak_ptr<WatchRound>(round)] {
      cores.post(home, [waiting] {
        if (const std::shared_ptr<WatchRound> current = waiting.lock()) current->end();
      });
    };
    if (!session->wait(std::move(wake))) co_return std::vector<CoreIndex>();
  }
  // The number is unique on this node, so that a round of one core never cancels that of another.
  const std::uint64_t watch = ++last_watch_ << 8 | self_;
  options.min_bytes = 1;
  io::TaskGroup waits(reactor.ready());
  if (watched.empty()) waits.spawn(end_round_after(*round, reactor.sleep_until(options.deadline)));
  for (const auto& [core, which] : watched) {
    round->unchanged.push_back(core);
    waits.spawn(end_round_after_read(*round, read_on(core, copy(parts, which), options, watch), core));
  }
  co_await std::move(future);
  if (session != nullptr) session->stop_waiting();
  for (const CoreIndex core : round->unchanged) {
    if (core == self_) {
      managers_[core]->cancel_read(watch);
    } else {
      cores_.post(core, [manager = managers_[core], watch] { manager->cancel_read(watch); }, Wake::no);
    }
  }
  co_return round->unchanged;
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
  const auto serve = [isolation](ReplicaManager& manager, std::vector<OffsetQuery> share,
                                 Reply<std::vector<OffsetResult>> reply) {
    manager.find_offsets(std::move(share), isolation, std::move(reply));
  };
  auto results = co_await gather<OffsetResult>(std::move(sub_requests), std::move(queries), serve);
  promise.complete(std::move(results));
}

}  // namespace highwater::engine
