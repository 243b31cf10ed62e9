// Drives the ReplicaTrust of one core's suspect replicas until they are sound again: gives it metadata and time, and
// carries out its answers (docs/dev/formats/log.md).
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/recovery/replica_trust.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

// The replica must have a Partition.
recovery::Membership membership_of(const HostedPartition& hosted);

class SuspectMonitor {
 public:
  using Reopen = std::function<void(const TopicPartition&)>;
  SuspectMonitor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Reopen reopen);

  // Call after each attempt to open a log.
  void on_opened(HostedPartition& hosted);
  // Call when an open log has got the suspect marker.
  void on_marked(HostedPartition& hosted, std::string reason);
  // Call after each new assignment, before the partition takes it.
  void on_assigned(HostedPartition& hosted);
  // Appends what the controller has yet to learn.
  void add_reports(std::vector<MisplacedLog>& reports);

 private:
  void watch(HostedPartition& hosted);
  void log_change(HostedPartition& hosted);
  io::Task<void> run();
  io::Task<void> clear(HostedPartition& hosted);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  Reopen reopen_;
  std::set<TopicPartition> watched_;  // includes every replica that has been opened and whose trust is not settled
  bool is_running_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
