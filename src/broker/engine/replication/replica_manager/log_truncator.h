// Truncates follower logs that diverge from their leaders. The checkpoints are durably lowered first: a log that ends
// below its recovery point counts as corrupt at startup, and the replacement records are not committed yet. Kafka:
// LogManager.truncateTo, which writes the checkpoint afterwards.
#pragma once

#include <optional>

#include "broker/engine/log/dirs/log_folders.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/replica_manager/set_aside.h"
#include "broker/engine/replication/replica_manager/suspect_monitor.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class LogTruncator {
 public:
  LogTruncator(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogFolders& folders,
               SetAside& set_aside, SuspectMonitor& suspects);

  // Both first set committed records aside, and reply KAFKA_STORAGE_ERROR while that is not done: call again later.
  // On success the log ends at or before `end`. An assignment that arrives meanwhile is applied afterwards.
  void truncate(const TopicPartition& partition, Offset end, Reply<ErrorCode> reply);
  // The same for a leader, which has set its records aside. It leads again afterwards, in the same epoch.
  void truncate_leader(const TopicPartition& partition, Offset end, Reply<ErrorCode> reply);
  // Empties the log and restarts it at `start`. A compacted log that restarts below its end is copied again: it is
  // suspect until it is back in the ISR.
  void restart(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply);
  // Restarts it behind records in remote storage. Those that are among them need not be set aside.
  void restart(const TopicPartition& partition, RemoteHistory history, Reply<ErrorCode> reply);
  // As the restart of a compacted log below its end, whatever cleanup.policy says.
  void copy_again(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply);
  // The same without setting anything aside.
  void repeat_copy(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply);

 private:
  struct Cut {
    Offset end = 0;
    std::optional<RemoteHistory> restart = {};  // if set, the whole log is discarded
    bool copies_again = false;
    SetAside::Reason reason = SetAside::Reason::diverged;
  };
  static Cut cut_to_copy_again(Offset start);
  void request(const TopicPartition& id, Cut wanted, Reply<ErrorCode> reply);
  io::Task<void> set_aside_first(TopicPartition id, Epoch leader_epoch, Cut wanted, Reply<ErrorCode> reply);
  void begin(const TopicPartition& id, Cut wanted, Reply<ErrorCode> reply);
  io::Task<void> run(TopicPartition id, Cut wanted, Reply<ErrorCode> reply);
  io::Task<bool> mark_suspect(HostedPartition& hosted);
  static io::Task<bool> cut(Partition& partition, Cut wanted);

  Logger logger_;
  HostedPartitions& partitions_;
  LogFolders& folders_;
  SetAside& set_aside_;
  SuspectMonitor& suspects_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
