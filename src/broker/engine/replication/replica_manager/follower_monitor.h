// Monitors the followers of one core's partitions: detects brokers that stopped fetching (machines/replica/pulse.h) and
// replicas that lag for too long. Kafka: the isr-expiration task of ReplicaManager.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/session_watch.h"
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
  // The fetches of this session count even if they do not visit this core.
  void add_session(NodeId broker, const std::shared_ptr<SessionWatch>& watch);
  void set_probe_results(const replica::ProbeResults& results) { pulse_.set_probe_results(results); }

 private:
  void note_session_fetches();
  io::Task<void> check_liveness();
  io::Task<void> check_lag();
  template <class Visit>
  io::Task<void> for_each_partition(Visit visit);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  Options options_;
  replica::Pulse pulse_;
  std::map<NodeId, std::vector<std::weak_ptr<SessionWatch>>> sessions_;
  Instant sessions_checked_at_;
  bool checks_liveness_ = false;  // from the first fetch on
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
