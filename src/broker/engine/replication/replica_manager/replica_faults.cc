#include "broker/engine/replication/replica_manager/replica_faults.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/engine/log/storage/disk/disk_activity.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "broker/engine/replication/partition/remote_reader.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"

namespace highwater::engine {

namespace {

using api::DirectoryFault;
using api::ReplicaFault;

ReplicaFault replica_fault(const HostedPartition& hosted) {
  if (hosted.is_suspect()) return ReplicaFault::suspect;
  if (hosted.is_opening()) return ReplicaFault::none;
  if (!hosted.is_online()) return ReplicaFault::not_open;
  const auto& damaged = hosted.partition->integrity.damaged;
  const auto lacks_copy = [](const auto& segment) { return segment.second == Integrity::Damage::no_good_copy; };
  if (std::ranges::any_of(damaged, lacks_copy)) return ReplicaFault::no_good_copy;
  return damaged.empty() ? ReplicaFault::none : ReplicaFault::under_repair;
}

ReplicaFault remote_fault(const HostedPartitions& partitions, const RemoteGuard& guard, const HostedPartition& hosted) {
  const TopicPartition& id = hosted.assignment.partition;
  const ReplicaFault found = guard.fault_of(id);
  const RemoteReader* const reader = partitions.remote_reader();
  if (found == ReplicaFault::remote_unreadable || reader == nullptr || !reader->has_failed_read(id)) return found;
  if (hosted.partition != nullptr && hosted.partition->leads()) return ReplicaFault::remote_read_fails;
  return found != ReplicaFault::none ? found : ReplicaFault::objects_inaccessible;
}

DirectoryFault directory_fault(ReplicaManager& manager, std::size_t directory) {
  const DiskActivity& activity = manager.disk_activity(directory);
  if (activity.is_stalled) return DirectoryFault::stalled;
  const bool is_full = activity.no_space > 0 && manager.disk_state() == replica::DiskState::unwritable;
  return is_full ? DirectoryFault::full : DirectoryFault::none;
}

Faults faults_of_core(ReplicaManager& manager) {
  Faults faults;
  for (std::size_t directory = 0; directory < manager.directories().size(); ++directory)
    faults.directories.push_back(directory_fault(manager, directory));
  const RemoteCopies* const copies = manager.hosted().remote_copies();
  const RemoteGuard* const guard = copies != nullptr ? copies->guard() : nullptr;
  for (const auto& [id, hosted] : manager.hosted().all()) {
    if (hosted.is_being_removed()) continue;
    if (hosted.closed.has_value() && hosted.found.log.has_value()) {
      faults.replicas.push_back(
          {hosted.found.log->directory, hosted.assignment.topic, id.index, ReplicaFault::unchecked});
      continue;
    }
    if (hosted.partition == nullptr) continue;
    ReplicaFault fault = replica_fault(hosted);
    if (fault == ReplicaFault::none && guard != nullptr) fault = remote_fault(manager.hosted(), *guard, hosted);
    if (fault != ReplicaFault::none)
      faults.replicas.push_back({hosted.partition->identity().directory, hosted.assignment.topic, id.index, fault});
  }
  if (guard == nullptr) return faults;
  for (const RemovedLog& kept : guard->kept_logs())
    faults.replicas.push_back({kept.directory, kept.topic, kept.id.index, ReplicaFault::objects_missing});
  return faults;
}

}  // namespace

io::Task<Faults> PartitionRouter::find_faults() {
  Faults all;
  all.directories.assign(managers_[self_]->directories().size(), DirectoryFault::none);
  for (CoreIndex core = 0; core < cores_.count(); ++core) {
    auto asked = cores_.call<Faults>(
        self_, core, [manager = managers_[core]](Reply<Faults> reply) { reply.complete(faults_of_core(*manager)); });
    Faults found = co_await std::move(asked);
    std::ranges::move(found.replicas, std::back_inserter(all.replicas));
    for (std::size_t i = 0; i < all.directories.size(); ++i)
      if (all.directories[i] == DirectoryFault::none) all.directories[i] = found.directories[i];
  }
  for (std::size_t i = 0; i < all.directories.size(); ++i) {
    DiskBudget* const budget = managers_[self_]->disk_activity(i).budget;
    all.sync_times.push_back(budget != nullptr ? &budget->sync_times() : nullptr);
  }
  co_return all;
}

}  // namespace highwater::engine
