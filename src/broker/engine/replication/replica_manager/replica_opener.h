// Takes assigned replicas through the `opening` state: paces the work, retries when the disk was full, and applies
// metadata changes that arrived in the meantime.
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/log_opener.h"
#include "broker/engine/replication/replica_manager/read_processor.h"
#include "broker/engine/replication/replica_manager/replica_remover.h"
#include "broker/engine/replication/replica_manager/suspect_monitor.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class ReplicaOpener {
 public:
  // `open_files` is this core's share of the descriptors.
  ReplicaOpener(io::Reactor& reactor, HostedPartitions& partitions, const LogDirHealth& health, LogOpener& log_opener,
                ReadProcessor& reads, ReplicaRemover& remover, std::size_t open_files);

  // Starts opening a replica that has claimed its folders. A burst is spread over loop iterations in call order (rule
  // L1).
  void begin(HostedPartition& hosted);

  // Does nothing unless the replica is in the `failed` state.
  void reopen(const TopicPartition& id);

  // Opens the log without queueing. Pass the result to end().
  io::Task<HostedPartition::State> open_log(HostedPartition& hosted) { return log_opener_.open(hosted); }
  // Enters `state`, applies the pending assignment or removal, and ends one of HostedPartitions::operations().
  void end(HostedPartition& hosted, HostedPartition::State state);

  // Returns the logs opened since the last call that are not in their assigned directory, and the suspect
  // ones that the metadata does not show as lost.
  std::vector<MisplacedLog> take_misplaced();
  SuspectMonitor& suspects() { return suspects_; }

 private:
  void begin_now_or_later(TopicPartition id);
  void resume();
  io::Task<void> begin_later();
  io::Task<void> open_in_turn(TopicPartition id);
  io::Task<void> open(TopicPartition id);
  static void notify_waiters(HostedPartition& hosted);
  io::Task<void> retry();

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  const LogDirHealth& health_;
  LogOpener& log_opener_;
  ReadProcessor& reads_;
  ReplicaRemover& remover_;
  SuspectMonitor suspects_;
  std::vector<MisplacedLog> misplaced_;
  std::size_t running_max_;
  std::size_t running_ = 0;
  bool is_draining_ = false;        // begin_later() runs
  std::deque<TopicPartition> due_;  // queued for a later loop iteration, or until fewer logs are being opened
  Instant turn_;                    // the loop iteration that begun_ refers to
  std::size_t begun_ = 0;
  bool retrying_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
