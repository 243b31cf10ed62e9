// Carries the leader lease and the disk states between failure detection, on core 0, and the partitions of each core.
// Every core is asked on its own, so that a busy one does not cost the others their lease. Lives on core 0.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/routing/cores.h"
#include "broker/machines/liveness/lease.h"
#include "broker/machines/replica/disk_health.h"
#include "common/io/task.h"

namespace highwater::engine {
class DiskMonitor;
class ReplicaManager;
}  // namespace highwater::engine

namespace highwater::node {

class HealthFeed {
 public:
  HealthFeed(engine::Cores& cores, std::optional<liveness::Lease::Times> lease)
      : cores_(cores), lease_(lease), disks_(cores.count(), replica::DiskState::unchecked) {}

  // Null if this node needs none.
  liveness::Lease* lease() { return lease_.has_value() ? &*lease_ : nullptr; }
  void set_peer_disks(replica::PeerDisks peers) { peers_ = std::move(peers); }

  // Never returns; destroy its frame before `host` and `monitor`, which belong to that core.
  io::Task<void> run(engine::CoreIndex core, engine::ReplicaManager* host, engine::DiskMonitor* monitor);

 private:
  engine::Cores& cores_;
  std::optional<liveness::Lease> lease_;
  replica::PeerDisks peers_;
  std::vector<replica::DiskState> disks_;  // by core
};

}  // namespace highwater::node
