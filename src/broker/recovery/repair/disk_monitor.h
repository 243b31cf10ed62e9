// Watches one core's writes to each log directory. While a directory hangs or is full, its replicas leave their
// leaderships and in-sync sets to brokers that can write. They return as any follower does, by catching up. See
// docs/dev/decisions/0008. Destroy it before its ReplicaManager.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/replica/disk_health.h"
#include "broker/recovery/repair/handover.h"

namespace highwater::engine {

class ReplicaManager;
struct DiskActivity;
struct HostedPartition;

class DiskMonitor {
 public:
  struct Deps {
    io::Reactor& reactor;
    ReplicaManager& host;
    ControllerChannel& controller;
    const metadata::ImageHandle& image;
    NodeId self;
    std::size_t core;
    Logger logger;
  };
  // `stall_max` is highwater.disk.stall.max.ms; zero turns the monitor off.
  DiskMonitor(Deps deps, Duration stall_max);

  // Call when the broker has registered.
  void begin(BrokerEpoch epoch);
  void set_peer_disks(replica::PeerDisks peers) { peers_ = std::move(peers); }
  // Of all online directories. Only core 0 runs the checks that peers need.
  replica::DiskState state() const;

  bool is_unwritable(std::size_t directory) const;
  // Replicas that have left a leadership or an in-sync set.
  std::uint64_t handovers() const { return handovers_; }

 private:
  struct Directory {
    std::size_t number;
    DiskActivity& activity;
    replica::DiskHealth health;
    replica::DiskHealth::Fault logged = replica::DiskHealth::Fault::none;
    bool is_checking = false;
    bool is_giving_up = false;
    // With the partition epoch of that time: a broker whose disk hangs may get no newer metadata.
    std::map<TopicPartition, std::int32_t> given_up = {};
  };
  struct Leaving {
    TopicPartition id;
    std::int32_t partition_epoch;
    Epoch leader_epoch;
  };

  io::Task<void> run();
  void tick(Directory& directory);
  void log_change(Directory& directory);
  io::Task<void> check(Directory& directory);
  io::Task<io::IoStatus> write_test_file(std::string directory);
  bool should_leave(const Directory& directory, const HostedPartition& hosted) const;
  io::Task<std::vector<Leaving>> find_leaving(Directory& directory);
  io::Task<void> give_up_replicas(Directory& directory);

  Deps deps_;
  Duration stall_max_;
  replica::PeerDisks peers_;
  std::deque<Directory> directories_;  // empty before begin()
  std::uint64_t handovers_ = 0;
  Handover handover_;
  io::TaskGroup tasks_;  // last, so that the coroutines are destroyed before the members they use
};

}  // namespace highwater::engine
