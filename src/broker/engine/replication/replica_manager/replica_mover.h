// Moves a log to another directory of its node (AlterReplicaLogDirs, KIP-113). Closed segments are copied while the
// replica stays online. Then the log is closed, the rest is copied, the copy is renamed and the old folder is deleted;
// meanwhile appends wait for up to a second. Other requests and later appends get NOT_LEADER_OR_FOLLOWER and retry.
// See engine/log/dirs/move_recovery.h for crashes.
// Kafka: ReplicaManager.alterReplicaLogDirs, ReplicaAlterLogDirsThread, LogManager.replaceCurrentWithFutureLog.
#pragma once

#include <cstdint>
#include <string>

#include "broker/engine/cleaner/log_cleaner.h"
#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/log/dirs/log_folders.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/append_processor.h"
#include "broker/engine/replication/replica_manager/read_processor.h"
#include "broker/engine/replication/replica_manager/replica_opener.h"
#include "broker/machines/quota/replication_throttle.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class ReplicaMover {
 public:
  ReplicaMover(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
               LogDirHealth& health, LogFolders& folders, AppendProcessor& appends, ReadProcessor& reads,
               ReplicaOpener& opener, LogCleaner& cleaner);

  // Starts a move in the background. A move to the log's current directory cancels a running one. A move that
  // would reach the reserve of the target's disk is refused, or ends there.
  ErrorCode begin(const MoveQuery& query);
  // Shared by all moves of this core.
  quota::ReplicationThrottle& throttle() { return throttle_; }

 private:
  using State = HostedPartition::State;

  HostedPartition* find(const TopicPartition& id, std::uint64_t number);
  io::Task<void> move_log(TopicPartition id, std::uint64_t number, std::string path);
  io::Task<io::IoStatus> copy_online(TopicPartition id, std::uint64_t number);
  io::Task<void> finish_appends(TopicPartition id, std::uint64_t number);
  io::Task<void> resume_appends_late(TopicPartition id);
  bool is_far_behind(const LogStore& store, Offset copied_end) const;
  io::Task<io::IoStatus> copy_sealed(TopicPartition id, std::uint64_t number);
  io::Task<io::IoStatus> wait_for_throttle(TopicPartition id, std::uint64_t number, std::size_t bytes);
  io::Task<io::IoStatus> take_space(std::size_t directory, std::size_t bytes);
  io::Task<State> change_directory(HostedPartition& hosted);
  io::Task<bool> switch_folders(HostedPartition& hosted, LogPosition position);
  io::Task<bool> promote_future(HostedPartition& hosted, std::string target, LogPosition position);
  io::Task<bool> rename_durably(std::string copy, std::string target);

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirsProxy& log_dirs_;
  LogDirHealth& health_;
  LogFolders& folders_;
  AppendProcessor& appends_;
  ReadProcessor& reads_;
  ReplicaOpener& opener_;
  LogCleaner& cleaner_;
  quota::ReplicationThrottle throttle_;
  std::uint64_t last_ = 0;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
