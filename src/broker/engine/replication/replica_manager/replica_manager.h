// The replicas of one core: creates, opens, moves and removes them as the metadata dictates, and serves the requests
// that a PartitionRouter sends. Other cores call it through Cores. Stop it before its reactor is destroyed. Kafka:
// ReplicaManager, LogManager.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/engine/cleaner/compaction_settings.h"
#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/replication/partition/assignment.h"
#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/partition/queries.h"
#include "broker/engine/replication/partition/validation_thread.h"
#include "broker/engine/replication/replica_manager/append_calls.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/quota/replication_throttle.h"
#include "broker/machines/replica/disk_health.h"
#include "broker/machines/replica/pulse.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/io/memory_pool.h"
#include "common/io/task.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::engine {

class AppendWaits;
struct CoreRead;
class DelayedFetches;
class FetchMemory;
class JournalGroups;
class ReadProcessor;
class ReadSessions;

struct ReplicaManagerOptions {
  NodeId node_id = no_node;
  std::vector<LogDirs::Directory> directories;      // same order as in LogDirs
  std::size_t tail_bytes = std::size_t{32} << 20;   // memory for the newest bytes of all logs of this core
  std::size_t index_bytes = std::size_t{32} << 20;  // memory for indexes of inactive segments
  std::size_t scan_bytes = std::size_t{64} << 20;   // memory for scans of segments, divided among the directories
  std::size_t fetch_bytes = std::size_t{1} << 30;   // FetchMemory
  std::size_t open_files = 4096;
  std::uint64_t large_write_bytes = 128 << 10;  // highwater.large.write.bytes
  std::uint64_t journal_bytes = 0;              // highwater.journal.bytes
  JournalGroups* journal_groups = nullptr;      // the same for all cores; needed if there are several, and a journal
  Duration journal_age_max = Duration::from_ms(60'000);  // log.flush.offset.checkpoint.interval.ms
  std::uint64_t max_decompressed_batch_bytes = std::uint64_t{2} << 30;
  std::int64_t producer_expiration_ms = 86'400'000;                // producer.id.expiration.ms
  Duration producer_check_interval = Duration::from_ms(600'000);   // producer.id.expiration.check.interval.ms
  Duration initial_task_delay = Duration::from_ms(30'000);         // log.initial.task.delay.ms
  Duration retention_check_interval = Duration::from_ms(300'000);  // log.retention.check.interval.ms
  Duration lag_max = Duration::from_ms(30'000);                    // replica.lag.time.max.ms
  Duration follower_silence_max = Duration::from_ms(500);          // highwater.follower.silence.max.ms
  Duration set_aside_retention = Duration::from_seconds(604'800);  // highwater.set.aside.retention.ms
  RunOnThread validation_thread = {};
  const MemoryGauge* memory = &MemoryGauge::unlimited();  // of the process
};

class CleanerSlots;
class HostedPartitions;
class LogCleaner;

struct ReplicaManagerCounters {
  PartitionCounters partitions;
  StoreCounters store;
  JournalCounters journal;
  std::uint64_t reads = 0;
  std::uint64_t partitions_read = 0;  // also when a watch looks at one again
  std::uint64_t timeouts = 0;
  std::uint64_t producers_expired = 0;
  std::uint64_t compactions = 0;  // completed passes
  std::uint64_t set_asides = 0;
  std::uint64_t set_aside_failures = 0;
  std::size_t open_files = 0;   // of segments, now
  std::size_t fetch_bytes = 0;  // reserved, now
  io::MemoryUse scans;
  io::MemoryUse tails;
  io::MemoryUse indexes;
};

// Observes leadership changes on one core. Coordinators use it for the partitions of internal topics.
class LeadershipListener {
 public:
  virtual ~LeadershipListener() = default;
  // Called for each new leader epoch and after a leader's log was reopened. `partition` is valid until
  // on_not_leading().
  virtual void on_leading(Partition& partition) = 0;
  virtual void on_not_leading(Partition& partition) = 0;
};

// An ISR change that a leader proposes.
struct IsrChange {
  TopicPartition partition;
  Epoch leader_epoch = no_epoch;
  replica::InSyncWish wish;
};

// Sends ISR changes to the controller. Each gets one call of ReplicaManager::on_in_sync_answer(), unless a newer change
// for the partition replaces it. Kafka: AlterPartitionManager.
class IsrChangeSender {
 public:
  virtual ~IsrChangeSender() = default;
  virtual void submit(IsrChange change) = 0;
};

// Observes which replicas of one core are followers, in order to fetch for them.
class FollowingListener {
 public:
  virtual ~FollowingListener() = default;
  // Called on every assignment, and after the log was reopened or truncated. Holds while Partition::follows() is true.
  // Also called when a follower fails. follows() is false then, and the listener must drop it from its fetch session;
  // otherwise the leader would go on counting an idle replica as caught up.
  virtual void on_following(Partition& partition) = 0;
};

class ReplicaManager {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    Logger logger;
    LogDirs& directories;         // used on core 0
    CleanerSlots& cleaner_slots;  // used on core 0
  };
  ReplicaManager(Deps deps, ReplicaManagerOptions options);
  ~ReplicaManager();
  ReplicaManager(const ReplicaManager&) = delete;
  ReplicaManager& operator=(const ReplicaManager&) = delete;

  // Registers a log found at startup. It is opened and recovered when its partition is assigned.
  void found(FoundLog log);
  // Renames unclaimed logs to `-stray` and keeps them, as Kafka does. Call once, right after the assignments of the
  // first complete metadata image.
  void retire_strays();
  // Begins to open the logs that the start has deferred; see DeferredLogs. Call once, when the broker serves.
  void open_deferred();
  // If it has more logs at the stop, the next start may defer them.
  void set_eager_logs_max(std::size_t count);

  // For each partition these take effect in call order. assign() creates the log if there is none. If a log cannot be
  // opened, its partition returns KAFKA_STORAGE_ERROR and the node keeps running.
  void assign(Assignment assignment, configs::TopicSettings settings);
  void configure(const Uuid& topic, const configs::TopicSettings& settings);
  void remove(const TopicPartition& partition);  // the log is renamed at once and removed after file.delete.delay.ms

  // Ready when no log is being opened, switched to another directory or removed.
  io::Future<io::Done> settled();
  // The same, for callers on another core.
  void when_settled(Reply<io::Done> reply);

  // Rejects new requests, completes parked ones and closes all logs, leaving the files as Apache Kafka would.
  io::Task<void> stop();

  // Returns the offsets to checkpoint; logs that were never opened keep their previous values. Also valid after stop(),
  // when clean() reports whether all logs of a directory were closed cleanly.
  std::vector<LogPosition> positions() const;
  // The same in slices (rule L1), so each is of a moment between the call and the reply.
  void collect_positions(Reply<std::vector<LogPosition>> reply);
  bool clean(std::size_t directory) const;
  // After stop(), for LogDirs::mark_clean().
  std::string_view closed_lines(std::size_t directory) const;
  // Replies once `bytes` more have been written since the last reply and most of them are synced.
  void when_written(std::uint64_t bytes, Reply<io::Done> reply);
  // Returns the logs that went offline since the last call.
  std::vector<OfflineLog> take_offline();
  // All logs of the directory return KAFKA_STORAGE_ERROR from now on, and no log is created in it.
  void fail_directory(std::size_t number, const std::string& reason);
  // Call before the first assignment. Until retire_strays(), a partition whose log is not found stays offline instead
  // of getting an empty log (LogManager.getOrCreateLog).
  void mark_directory_missing(std::size_t number);
  // Returns the logs opened since the last call that are not in their assigned directory.
  std::vector<MisplacedLog> take_misplaced();

  // Set listeners before the first assignment. A listener must outlive this object or unregister by passing null.
  void set_leadership_listener(LeadershipListener* listener);
  void set_following_listener(FollowingListener* listener);

  // Without a sender, an ISR changes only through metadata.
  void set_isr_change_sender(IsrChangeSender* sender);
  void on_in_sync_answer(const TopicPartition& partition, Epoch asked_in, const replica::InSyncAnswer& answer);
  // Sets the brokers that may join an ISR. Call before the assignments of the same metadata image.
  void set_brokers(replica::Brokers brokers);
  void set_probe_results(const replica::ProbeResults& results);
  LeaderLease& lease();
  SchemaValidator& schemas() const;
  const LogCleaner& cleaner() const;
  DiskActivity& disk_activity(std::size_t directory);
  // Of the whole broker, for the responses to probes.
  void set_disk_state(replica::DiskState state);
  replica::DiskState disk_state() const;
  // Limits the bytes that this core sends to out-of-sync followers (KIP-73).
  quota::ReplicationThrottle& leader_throttle();
  // Limits the bytes that its own out-of-sync replicas fetch.
  quota::ReplicationThrottle& follower_throttle();
  // Limits the bytes that it copies between log directories (KIP-113).
  quota::ReplicationThrottle& move_throttle();
  // Sets, by directory, where no new log is to be created (KIP-1066).
  void set_cordoned(std::vector<bool> cordoned);

  ReplicaManagerCounters counters() const;
  const HostedPartitions& hosted() const;
  HostedPartitions& hosted();
  // Tries again to open a log that failed to open.
  void reopen(const TopicPartition& partition);
  // Writes the log's entry in the cleaner's checkpoint.
  io::Future<Result<void>> note_compacted(const Partition& partition, Offset end);
  // Writes the log's damaged segments into its directory's manifest.
  io::Future<io::Done> note_damage(const Partition& partition, std::vector<Offset> segments);
  // Immutable, so any core may read it.
  const std::vector<LogDirs::Directory>& directories() const;
  Partition* find(const TopicPartition& partition);

  void set_compaction(const CompactionSettings& settings);

  const MemoryGauge& memory() const;
  // Shrinks the caches and the consumers' pool, or restores them.
  void fit_to(MemoryPressure pressure);

  // See PartitionRouter for the requests.
  void append(std::vector<AppendPart> parts, AppendOptions options, Reply<std::vector<AppendOutcome>> reply);
  bool append_here(AppendCall& call);
  const AppendWaits& append_waits() const;  // on any core
  void begin_transactions(std::vector<TransactionQuery> queries, Reply<std::vector<TransactionResult>> reply);
  // Of partitions on this core, outside of a session.
  io::Future<std::vector<ReadOutcome>> read(std::vector<ReadPart> parts, ReadOptions options);
  // These are for the DelayedFetches of all cores.
  void read(CoreRead read, Reply<CoreRead> reply);
  ReadProcessor& reads();
  DelayedFetches& fetches();
  ReadSessions& read_sessions();
  FetchMemory& fetch_memory() const;
  // For tasks that wait for a reply of this object.
  io::TaskGroup& tasks();
  void find_offsets(std::vector<OffsetQuery> queries, Isolation isolation, Reply<std::vector<OffsetResult>> reply);
  void delete_records(std::vector<DeleteQuery> queries, Reply<std::vector<DeleteResult>> reply);
  void find_epoch_ends(std::vector<EpochQuery> queries, Reply<std::vector<EpochResult>> reply);
  // Truncates a follower's log so that it ends at or before `end`.
  void truncate(const TopicPartition& partition, Offset end, Reply<ErrorCode> reply);
  // Empties a follower's log and restarts it at `start`.
  void restart(const TopicPartition& partition, Offset start, Reply<ErrorCode> reply);
  // The same behind records in remote storage.
  void restart(const TopicPartition& partition, RemoteHistory history, Reply<ErrorCode> reply);
  // Restarts a log that may have missed tombstones; it is suspect until it is back in the ISR. Records that have all
  // come from the present leader are not set aside.
  enum class OldRecords : std::uint8_t { own, from_leader };
  void copy_again(const TopicPartition& partition, Offset start, OldRecords old, Reply<ErrorCode> reply);
  void describe_producers(std::vector<ProducersQuery> queries, Reply<std::vector<ProducersResult>> reply);
  std::vector<LogDescription> describe_logs() const;
  bool directory_failed(std::size_t number) const;
  PreferredDirectories& preferred_directories();
  void move_logs(std::vector<MoveQuery> queries, Reply<std::vector<ErrorCode>> reply);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace highwater::engine
