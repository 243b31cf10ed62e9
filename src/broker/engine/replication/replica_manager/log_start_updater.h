// Advances the log start offsets of followers to those of their leaders. A new start is checkpointed before the leader
// learns of it (rule W7); otherwise deleted records could reappear if this node crashed and then became leader. Kafka
// checkpoints these offsets once a minute.
#pragma once

#include <set>
#include <vector>

#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class LogStartUpdater {
 public:
  LogStartUpdater(io::Reactor& reactor, HostedPartitions& partitions, LogDirsProxy& log_dirs);

  // Schedules an update: the leader's log start offset is ahead of the partition's.
  void move(const Partition& partition);

 private:
  struct Move {
    HostedPartition* hosted = nullptr;
    Offset start = 0;
  };
  struct Directory {
    std::set<TopicPartition> due;
    bool is_running = false;
  };
  io::Task<void> run(Directory& directory);
  std::vector<Move> take_due(Directory& directory);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  LogDirsProxy& log_dirs_;
  std::vector<Directory> directories_;  // so that a disk that hangs holds up no other
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
