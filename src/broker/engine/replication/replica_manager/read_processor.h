// The side of fetches on the core that owns their partitions: it reads, and it watches partitions for fetches that
// wait. It never decides to wait; DelayedFetches does. A read or a watch in a session also covers the idle partitions
// of that session (idle_reads.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/replica_manager/follower_monitor.h"
#include "broker/engine/replication/replica_manager/idle_reads.h"
#include "broker/engine/replication/replica_manager/partition_reader.h"
#include "broker/machines/quota/replication_throttle.h"
#include "broker/machines/replica/fetch_wait.h"
#include "common/io/reactor.h"

namespace highwater::engine {

// Both are unique on this node.
struct WatchId {
  std::uint64_t fetch = 0;
  std::uint64_t watch = 0;
};

class WatchListener {
 public:
  // Called on the watched core, at the end of a loop iteration.
  virtual void on_watched_change(CoreIndex core, WatchId id, const replica::FetchWait::Change& change) = 0;

 protected:
  ~WatchListener() = default;
};

class ReadProcessor final : private io::TurnEndHook {
 public:
  struct Deps {
    io::Reactor& reactor;
    CoreIndex self;
    Logger logger;
    HostedPartitions& partitions;
    FollowerMonitor& followers;
    LeaderLease& lease;
  };
  explicit ReadProcessor(const Deps& deps);

  // Returns nothing if the read is finished. Otherwise the caller starts the task at once, and keeps `read` in place.
  std::optional<io::Task<void>> read(CoreRead& read);
  // The outcomes count as sent: a follower has been told their offsets, and partitions may become idle.
  void complete(CoreRead& read);
  // The same read as a call. It is followed by complete() if CoreRead::completes_at_once is set.
  void read_and_reply(CoreRead read, Reply<CoreRead> reply);

  // Reports what changes after a read has seen these partitions. Its last report is one that needs a read.
  void watch(WatchId id, WatchListener& listener, ReadOptions options, std::vector<SeenPartition> seen);
  void unwatch(WatchId id);

  void on_change(Partition& partition);
  // The partition is about to be destroyed.
  void release(Partition& partition);
  // Makes every waiting fetch read again, at shutdown.
  void end_all();

  quota::ReplicationThrottle& leader_throttle() { return leader_throttle_; }
  ReadSessions& sessions() { return sessions_; }
  std::uint64_t reads() const { return reads_; }
  std::uint64_t partitions_read() const { return partitions_read_; }

 private:
  enum class Event : std::uint8_t { change, removal };

  struct Watch {
    WatchId id;
    WatchListener* listener;
    ReadOptions options;
    // Each exists, and lists this watch in Partition::watches. Empty after a report that needs a read.
    std::vector<SeenPartition> seen = {};
    replica::FetchWait::Change change = {};  // not reported yet; unless it is empty, the watch is in `due_`
  };

  void at_turn_end() override;
  void join_session(CoreRead& read, IdleReads& session);
  bool needs_lease(const CoreRead& read) const;
  io::Task<void> read_with_lease(CoreRead& read);
  io::Task<void> reply_when_read(CoreRead core_read, Reply<CoreRead> reply);
  void note_sent(const CoreRead& read);
  void note_idle(CoreRead& read, IdleReads& session);

  bool is_gone(const SeenPartition& seen) const;
  void add_partition(Watch& watch, std::size_t place);
  void add_changed_idle(Watch& watch, IdleReads& session);
  replica::FetchWait::Change find_change(const ReadOptions& options, SeenPartition& seen);
  void note_change(Watch& watch, const replica::FetchWait::Change& change);
  void detach(Watch& watch);
  void wake_idle(Partition& partition, Event event);

  io::Reactor& reactor_;
  CoreIndex self_;
  HostedPartitions& partitions_;
  FollowerMonitor& followers_;
  LeaderLease& lease_;
  quota::ReplicationThrottle leader_throttle_;
  PartitionReader::DiskReads disk_reads_;
  PartitionReader::Deps reader_deps_;
  std::uint64_t reads_ = 0;
  std::uint64_t partitions_read_ = 0;
  ReadSessions sessions_;
  std::map<std::uint64_t, Watch> watches_;
  std::vector<TopicPartition> changed_;          // in this loop iteration
  std::vector<ReadSessionId> changed_sessions_;  // likewise, of those with a watch
  std::vector<std::uint64_t> due_;               // watches with a change to report; some may have ended
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
