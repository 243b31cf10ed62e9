// Monitors the followers of one core's partitions: detects brokers that stopped fetching (machines/replica/pulse.h) and
// replicas that lag for too long. Kafka: the isr-expiration task of ReplicaManager.
#pragma once

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/replica/pulse.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class FollowerMonitor {
 public:
  struct Options {
    Duration lag_max;
    Duration silence_max;
  };
  FollowerMonitor(io::Reactor& reactor, HostedPartitions& partitions, Options options);

  void on_fetch(NodeId broker);
  void on_answer(NodeId broker);
  void set_probe_results(const replica::ProbeResults& results) { pulse_.set_probe_results(results); }

 private:
  io::Task<void> check_liveness();
  io::Task<void> check_lag();
  template <class Visit>
  io::Task<void> for_each_partition(Visit visit);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  Options options_;
  replica::Pulse pulse_;
  bool checks_liveness_ = false;  // from the first fetch on
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
