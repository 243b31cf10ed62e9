#include "broker/engine/replication/replica_manager/partition_router.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/append_waits.h"
#include "broker/engine/replication/replica_manager/delayed_fetches.h"
#include "broker/engine/replication/replica_manager/idle_reads.h"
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

// Adds the core if it is new.
std::vector<ReadPart>& parts_on(DelayedFetches::Request& request, CoreIndex core) {
  const auto found = std::ranges::find(request.cores, core, &DelayedFetches::CoreParts::core);
  return (found != request.cores.end() ? *found : request.cores.emplace_back(DelayedFetches::CoreParts{core})).parts;
}

void add_parts(DelayedFetches::Request& request, const Cores& cores, const metadata::MetadataImage& image,
               std::vector<ReadPart> parts) {
  if (parts.empty()) return;
  const std::optional<CoreIndex> only = cores.count() == 1 ? 0 : common_owner(cores, image, parts);
  if (only.has_value()) {
    parts_on(request, *only) = std::move(parts);
    return;
  }
  for (const ReadPart& part : parts) parts_on(request, owner_of(cores, image, part.partition)).push_back(part);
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
  // Without parts there is nothing to wake it; Kafka answers such a fetch at once.
  if (parts.empty()) return io::Future<std::vector<ReadOutcome>>::ready({});
  for (std::size_t i = 0; i < parts.size(); ++i) parts[i].rank = i;
  DelayedFetches::Request request{.options = std::move(options), .managers = managers_};
  add_parts(request, cores_, *image_, std::move(parts));
  return managers_[self_]->fetches().start(std::move(request));
}

// In the order of this core's reads.
template <class Work>
void PartitionRouter::with_sessions(CoreIndex core, Work work, Wake wake) {
  if (core == self_) return work(managers_[core]->read_sessions());
  cores_.post(core, [manager = managers_[core], work = std::move(work)] { work(manager->read_sessions()); }, wake);
}

io::Future<std::vector<ReadOutcome>> PartitionRouter::read_in_session(ReadSession& session, std::vector<ReadPart> parts,
                                                                      ReadOptions options) {
  if (session.id == 0) session.id = ++last_session_ * cores_.count() + self_;
  if (cores_.count() > 1 && session.watch == nullptr) session.watch = std::make_shared<SessionWatch>();
  options.session = session.id;
  DelayedFetches::Request request{.options = std::move(options), .managers = managers_};
  add_parts(request, cores_, *image_, std::move(parts));
  for (const DelayedFetches::CoreParts& one : request.cores) {
    if (std::ranges::find(session.cores, one.core) != session.cores.end()) continue;
    session.cores.push_back(one.core);
    with_sessions(one.core, [id = session.id, watch = session.watch, core = one.core](ReadSessions& sessions) {
      sessions.begin(id, watch, core);
    });
  }
  if (session.cores.empty()) return io::Future<std::vector<ReadOutcome>>::ready({});
  const bool is_here = session.cores.size() == 1 && session.cores.front() == self_;
  if (!is_here) request.session = session.watch;
  // The end of the lease is no event of the partitions. Every core has a copy of the same lease.
  if (is_here || (request.options.replica < 0 && !managers_[self_]->lease().is_held()))
    for (const CoreIndex core : session.cores) parts_on(request, core);
  return managers_[self_]->fetches().start(std::move(request), &session.last_fetch);
}

void PartitionRouter::recall(const ReadSession& session) { managers_[self_]->fetches().end_wait(session.last_fetch); }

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
