// Runs the fetch requests of one core. A read is served synchronously from memory if possible, otherwise by a task that
// reads files. With fewer than min_bytes it is parked until one of its partitions changes. A read in a session also
// covers the idle partitions of that session (idle_reads.h). A partition whose records must come from remote storage
// counts as empty until they are in memory (remote_reader.h).
// Kafka: ReplicaManager.readFromLog, DelayedFetch.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/leader_lease.h"
#include "broker/engine/replication/replica_manager/deadlines.h"
#include "broker/engine/replication/replica_manager/follower_monitor.h"
#include "broker/engine/replication/replica_manager/idle_reads.h"
#include "broker/engine/replication/replica_manager/partition_reader.h"
#include "broker/machines/quota/replication_throttle.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class ReadProcessor final : private io::TurnEndHook {
 public:
  ReadProcessor(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Deadlines& deadlines,
                FollowerMonitor& followers, LeaderLease& lease, FetchMemory& memory);

  // A non-zero `watch` identifies the read for cancel().
  void read(std::vector<ReadPart> parts, ReadOptions options, std::uint64_t watch,
            Reply<std::vector<ReadOutcome>> reply);
  void cancel(std::uint64_t watch);
  void recall(ReadSessionId id, std::uint64_t number);

  // Rechecks the partition's parked reads at the end of this loop iteration.
  void on_change(Partition& partition);
  // Completes the reads parked on a partition that is about to be destroyed.
  void release(Partition& partition);
  // Fails all parked reads, at shutdown.
  void end_all();

  quota::ReplicationThrottle& leader_throttle() { return leader_throttle_; }
  ReadSessions& sessions() { return sessions_; }
  std::uint64_t reads() const { return reads_; }
  std::uint64_t partitions_read() const { return partitions_read_; }
  std::uint64_t reads_parked() const { return reads_parked_; }

 private:
  enum class When : std::uint8_t { enough, at_once };  // whether min_bytes still counts
  enum class Change : std::uint8_t { state, removal };

  struct Call final : Deadline {
    Call(ReadProcessor& in, std::uint64_t number, std::vector<ReadPart> what, ReadOptions how,
         Reply<std::vector<ReadOutcome>> caller)
        : reads(in), id(number), parts(std::move(what)), options(how), reply(std::move(caller)) {}
    void on_deadline() override;

    ReadProcessor& reads;
    std::uint64_t id;
    std::vector<ReadPart> parts;
    ReadOptions options;
    std::uint64_t watch = 0;
    Reply<std::vector<ReadOutcome>> reply;
    // The state at the last attempt, to decide cheaply whether another is worthwhile.
    std::size_t bytes_found = 0;
    std::uint64_t bytes_since = 0;       // the sum of `counted`
    std::vector<std::uint64_t> counted;  // for each of `seen`
    CoreRead read;
    std::vector<SeenPartition> seen;
    Instant until;               // of the wait; a follower's update may bring it forward
    Instant watermark_deadline;  // until then, a deferrable update waits for records to go with
    bool parked = false;         // listed in Partition::parked
    bool reading = false;        // a task is reading files for it, or waits for the lease or for memory
    bool is_due = false;         // at_turn_end() is about to serve it
    bool cancelled = false;
  };

  void at_turn_end() override;
  bool is_recalled(const Call& call);
  bool needs_lease(const Call& call) const;
  io::Task<void> serve_with_lease(std::uint64_t id);
  void note_fetches(const Call& call);
  void note_response(const Call& call, std::vector<ReadOutcome>& outcomes);
  void serve(std::uint64_t id, When when);
  io::Task<void> serve_with_memory(std::uint64_t id, std::size_t needs_bytes, When when);
  io::Task<void> read_from_files(std::uint64_t id, PartitionReader reader, When when);
  void end_read(std::uint64_t id, When when);
  void complete_or_park(std::uint64_t id, std::vector<ReadOutcome> outcomes, When when);
  static Instant update_due(const Call& call, const Partition& partition);
  Instant first_update_due(const Call& call, const std::vector<ReadOutcome>& outcomes) const;
  void park(std::uint64_t id, Call& call, std::size_t bytes, Instant until);
  void unpark(std::uint64_t id, Call& call);
  bool is_gone(const SeenPartition& seen) const;
  bool is_worth_reading(Call& call, SeenPartition& seen);
  bool park_on_changed(Call& call, IdleReads& session);
  void join_session(Call& call, IdleReads& session);
  void note_idle(const Call& call, std::vector<ReadOutcome>& outcomes);
  void wake_idle(Partition& partition, Change change);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  Deadlines& deadlines_;
  FollowerMonitor& followers_;
  LeaderLease& lease_;
  FetchMemory& memory_;
  quota::ReplicationThrottle leader_throttle_;
  PartitionReader::Deps reader_deps_;
  std::uint64_t reads_ = 0;
  std::uint64_t partitions_read_ = 0;
  std::uint64_t reads_parked_ = 0;
  ReadSessions sessions_;
  std::map<std::uint64_t, std::unique_ptr<Call>> calls_;
  std::uint64_t last_ = 0;
  std::vector<TopicPartition> changed_;          // in this loop iteration
  std::vector<ReadSessionId> changed_sessions_;  // likewise, of those with a parked read
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
