// Cuts the tail off a leader's log, for a mirror that takes over a topic; see docs/dev/formats/mirror.md#truncation.
// To the followers this is an unclean election: the leader epoch is newer than the tail, so each finds the divergence,
// however long it has been away.
#pragma once

#include <string>
#include <vector>

#include "broker/engine/cleaner/log_cleaner.h"
#include "broker/engine/replication/replica_manager/log_truncator.h"

namespace highwater::engine {

class MirrorTruncator {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    HostedPartitions& partitions;
    SetAside& set_aside;
    LogTruncator& truncator;
    const LogCleaner& cleaner;
  };
  explicit MirrorTruncator(Deps deps)
      : deps_(deps), reactor_(deps.cores.reactor(deps.self)), tasks_(reactor_.ready()) {}

  // Whether such an append is a truncation.
  static bool is_asked_by(const AppendOptions& options);
  // Replies when all in-sync replicas have the shorter logs. Without records, a part only waits for that.
  void truncate(std::vector<AppendPart> parts, AppendOptions options, Reply<std::vector<AppendOutcome>> reply);

 private:
  io::Task<void> run(std::vector<AppendPart> parts, AppendOptions options, Reply<std::vector<AppendOutcome>> reply);
  io::Task<AppendOutcome> cut(TopicPartition id, Offset end, AppendOptions options);
  io::Task<AppendOutcome> wait_for_followers(TopicPartition id, AppendOptions options);
  // Null unless this replica leads a topic with that value of highwater.mirror. `outcome` then has the error.
  Partition* find_leader(const TopicPartition& id, const AppendOptions& options, AppendOutcome& outcome) const;
  // Returns whether the log may be cut now. If it never may, `outcome` has the error.
  bool may_cut(const Partition& partition, Offset end, AppendOutcome& outcome) const;

  Deps deps_;
  io::Reactor& reactor_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
