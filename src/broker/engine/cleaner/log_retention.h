// Deletes the old segments of one core's logs by age, size or log start offset (machines/log/retention.h), every
// log.retention.check.interval.ms, and more often on a disk that is short of space, where uploaded segments go
// too (segment_eviction.h). Kafka: LogManager.cleanupLogs, UnifiedLog.deleteOldSegments.
//
// A new log start offset is first made durable, then shown to readers, and only then are files deleted (rule W7), so
// deleted records never reappear after a crash. A tiered log loses its local segments only right after the RemoteGuard
// has seen their copies. That happens in a task for each log, so a slow store delays no other.
#pragma once

#include <set>
#include <vector>

#include "broker/engine/cleaner/log_cleaner.h"
#include "broker/engine/cleaner/segment_eviction.h"
#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class RemoteGuard;

class LogRetention {
 public:
  struct Options {
    Duration initial_delay;
    Duration check_interval;
  };
  LogRetention(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
               const LogCleaner& cleaner, const DiskActivities& disks, Options options);

 private:
  struct Due {
    TopicPartition id;
    std::vector<LogStore::Deletable> segments;
  };

  // One for each log directory, so that a disk that hangs does not let the others fill.
  io::Task<void> run(std::size_t directory);
  enum class Logs : bool { all, on_full_disks };
  io::Task<void> check(std::size_t directory, Logs logs);
  io::Task<void> delete_in(std::size_t directory, std::vector<Due> due);
  io::Task<void> evict();
  // With `evicted_end`, the uploaded segments below it instead of those that are due.
  io::Task<Due> find_due(TopicPartition id, Offset evicted_end = no_offset);
  RemoteGuard* guard() const;
  io::Task<void> delete_confirmed(TopicPartition id, Offset end, Offset evicted_end = no_offset);
  io::Task<void> delete_segments(std::vector<Due> due);
  io::Task<void> roll_active_segments(std::vector<Due>& due);
  io::Task<Result<void>> checkpoint_starts(const std::vector<Due>& due);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirsProxy& log_dirs_;
  const LogCleaner& cleaner_;
  const DiskActivities& disks_;
  Options options_;
  SegmentEviction eviction_;
  bool is_evicting_ = false;
  std::set<TopicPartition> deleting_;  // each by one task
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
