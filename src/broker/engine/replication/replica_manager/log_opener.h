// Constructs the Partition of a replica and opens, recovers or creates its log. Kafka: LogManager.getOrCreateLog,
// LogManager.loadLog.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_folders.h"
#include "broker/engine/log/dirs/move_recovery.h"
#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/recovery/verdict.h"

namespace highwater::engine {

class LogOpener {
 public:
  struct Options {
    NodeId node_id = no_node;
    std::uint64_t max_decompressed_batch_bytes = 0;
    bool sets_aside = true;  // unless highwater.set.aside.retention.ms is 0
  };
  LogOpener(Partition::Deps partition_deps, LogDirHealth& health, LogFolders& folders, MoveRecovery& move_recovery,
            Options options);

  // Gives a newly assigned replica the folders that were found for it at startup.
  void claim_found(HostedPartition& hosted);
  // Opens `hosted.found`, or creates a log if nothing was found. Returns the replica's next state.
  io::Task<HostedPartition::State> open(HostedPartition& hosted);
  const Logger& logger() const { return logger_; }

 private:
  io::Task<HostedPartition::State> create_or_open(HostedPartition& hosted);
  io::Task<io::IoResult<recovery::LogEvidence>> examine_folder(HostedPartition& hosted,
                                                               std::optional<OriginNote> origin);
  io::Task<io::IoResult<std::optional<OriginNote>>> find_origin(const HostedPartition& hosted);
  // The steps before a log is opened. Each returns false if it could not write.
  io::Task<bool> discard_damaged(HostedPartition& hosted);
  io::Task<bool> carry_out(HostedPartition& hosted, const recovery::Verdict& verdict, std::string reason);
  io::Task<bool> write_origin(const HostedPartition& hosted, OriginNote origin);
  io::Task<bool> raise_start(HostedPartition& hosted, Offset start);
  io::Task<bool> write_topic_id(HostedPartition& hosted);
  io::Task<bool> create(HostedPartition& hosted, const recovery::Verdict& verdict);
  io::Task<void> remove_origins(const HostedPartition& hosted, std::optional<std::size_t> kept);
  io::Task<void> finish(HostedPartition& hosted, OpenReport report);

  Partition::Deps partition_deps_;
  Logger logger_;
  LogDirHealth& health_;
  LogFolders& folders_;
  MoveRecovery& move_recovery_;
  Options options_;
};

}  // namespace highwater::engine
