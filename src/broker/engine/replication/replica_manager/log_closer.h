// Closes the logs of one core at shutdown, batching the syncs of thousands of logs. Kafka: LogManager.shutdown.
#pragma once

#include <cstddef>
#include <set>
#include <vector>

#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class LogCloser {
 public:
  LogCloser(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirHealth& health,
            LogDirsProxy& log_dirs);

  // Call once, and wait for HostedPartitions::operations(). No log may be opened, moved or removed meanwhile.
  void close_all();

 private:
  // Closed logs whose final files still have to be written, in one batch.
  struct Closed {
    std::size_t logs = 0;
    std::set<std::size_t> directories;
    std::vector<io::NewFile> files;
    std::size_t bytes = 0;
  };
  io::Task<void> close_some();
  io::Task<void> close_one(TopicPartition id);
  io::Task<void> finish_closed();

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirHealth& health_;
  LogDirsProxy& log_dirs_;
  std::vector<TopicPartition> to_close_;
  std::size_t closers_ = 0;
  Closed closed_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
