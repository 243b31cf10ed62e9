// Closes the logs of one core at shutdown, batching the syncs of thousands of logs. Kafka: LogManager.shutdown.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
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
  // For the manifest of a directory in which all logs were closed cleanly; it lets the next start defer them.
  std::string_view closed_lines(std::size_t directory) const { return closed_lines_[directory]; }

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
  void note(const HostedPartition& hosted, std::size_t directory, const ClosedLog& log);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirHealth& health_;
  LogDirsProxy& log_dirs_;
  std::vector<TopicPartition> to_close_;
  std::size_t closers_ = 0;
  Closed closed_;
  std::vector<std::string> closed_lines_;  // by directory
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
