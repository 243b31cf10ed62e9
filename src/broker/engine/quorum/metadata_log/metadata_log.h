// The `__cluster_metadata-0` directory: log segments, snapshots, `quorum-state` and the recovery point; and the voter
// checkpoint beside it. Used on core 0. Kafka: KafkaRaftLog.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/quorum/metadata_log/snapshot_files.h"
#include "broker/engine/quorum/metadata_log/voter_checkpoint.h"
#include "broker/machines/raft/raft.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

inline constexpr std::string_view metadata_topic_name = "__cluster_metadata";
// How often the recovery point is advanced; the default of log.flush.offset.checkpoint.interval.ms.
inline constexpr Duration recovery_point_interval = Duration::from_seconds(60);

class MetadataLog final : private StoreListener {
 public:
  struct Options {
    std::string parent_directory;  // metadata.log.dir
    std::int32_t segment_bytes = 0;
    std::int64_t segment_ms = 0;
    bool is_controller = true;  // a broker acknowledges nothing, and so keeps no voter checkpoint
  };
  struct Callbacks {
    // The disk is full, and the records from `end` on were dropped (rule W11).
    std::function<void(Offset end)> on_rolled_back;
    // An I/O error has made the log unusable.
    std::function<void(std::string reason)> on_failed;
  };
  MetadataLog(io::Reactor& reactor, Options options, Callbacks callbacks, Logger log);

  // Fails if partition.metadata names another topic.
  io::Task<Result<void>> check_topic_id();
  // Recovers the segments. `snapshot` is the one that was loaded; its end offset is 0 if there is none.
  io::Task<Result<void, OpenFailure>> open(SnapshotId snapshot);
  // After a failed recovery: renames the directory, so that the next open() makes an empty one. Returns the new path.
  io::Task<Result<std::string>> set_aside();
  // Writes partition.metadata unless a valid one exists.
  io::Task<Result<void>> ensure_topic_id();
  // From now on, a write for which the disk has no space is not retried.
  void begin_stop() { is_stopping_ = true; }
  io::Task<void> close();

  const std::string& directory() const { return directory_; }
  std::string quorum_state_path() const { return directory_ + "/quorum-state"; }
  std::string bootstrap_path() const { return options_.parent_directory + "/bootstrap.checkpoint"; }
  // Of the segment that holds `offset`. Valid after open().
  std::string segment_path(Offset offset) const;
  SnapshotFiles& snapshots() { return snapshots_; }
  VoterCheckpoint& voter_checkpoint() { return voter_checkpoint_; }
  // Valid after open(). Use the methods below to change the end of the log.
  LogStore& store() { return *store_; }
  std::size_t tail_memory() const { return shared_.tails.held(); }

  // The end of the snapshot that was loaded or fetched last. Records below it are never replayed.
  Offset replay_start() const { return replay_start_; }
  // The offset of the next record. Unlike the store's end, it does not move back until a rollback is reported.
  Offset next_offset() const { return next_offset_; }
  raft::LogEnd end() const;
  // Sets the epoch of the record just before the log, which end() reports while the log is empty.
  void set_preceding_epoch(Epoch epoch) { preceding_epoch_ = epoch; }

  // The store must be ready.
  void append(const records::RawBatch& batch);
  io::Task<Result<void, StoreError>> flush();
  io::Task<Result<void>> truncate_to(Offset offset);
  // Discards all records and continues at the end of a snapshot. Call lower_recovery_point() first.
  io::Task<Result<void>> restart_at(Offset offset);
  // Completes when the store accepts appends again after a rollback, or on release_waiter(). One waiter at a time.
  io::Future<io::Done> wait_ready();
  void release_waiter();

  // Everything below is known to be on disk, so damage there is corruption and not a torn write.
  Offset recovery_point() const { return recovery_point_; }
  // Everything below is known to be committed. A broker notes it, and it is stored with the recovery point.
  Offset committed() const;
  void note_committed(Offset end);
  // A failure is only logged.
  io::Task<void> write_recovery_point(Offset durable_end);
  // Required before the log is cut at `end`: recovery rejects a log that ends below its recovery point.
  io::Task<Result<void>> lower_recovery_point(raft::LogEnd end);

  // These two wait while a voter with peers has no space.
  // Writes `quorum_state`, and the election to the voter checkpoint.
  io::Task<Result<void>> save_election(raft::ElectionState election, std::string quorum_state);
  // Required before a controller acknowledges its durable records up to `end`. An I/O error also calls on_failed.
  io::Task<Result<void>> save_log_end(raft::LogEnd end, const raft::Raft& raft);

  // When the oldest write began that this node is waiting for.
  std::optional<Instant> oldest_write() const;
  // The last operation that failed without making the log unusable.
  struct Fault {
    Instant time;
    std::string what;
  };
  const std::optional<Fault>& last_fault() const { return last_fault_; }
  void note_fault(std::string what) { last_fault_ = Fault{reactor_.now(), std::move(what)}; }

 private:
  class TimedWrite;

  io::Task<Result<void>> save_voter_checkpoint();
  io::Task<bool> wait_for_space(std::string file, io::IoError error);

  void on_progress() override {}
  void on_rolled_back(Offset end) override;
  void on_ready() override { release_waiter(); }
  void on_fenced(const std::string& reason) override;

  io::Task<void> load_recovery_point();

  io::Reactor& reactor_;
  Options options_;
  Callbacks callbacks_;
  Logger log_;
  std::string directory_;
  VoterCheckpoint voter_checkpoint_;
  std::multiset<Instant> write_starts_;
  std::optional<Fault> last_fault_;
  bool is_stopping_ = false;
  StoreShared shared_;
  StoreCounters counters_;
  std::unique_ptr<LogStore> store_;
  SnapshotFiles snapshots_;
  Offset recovery_point_ = 0;
  Offset committed_ = 0;
  Offset replay_start_ = 0;
  Offset next_offset_ = 0;
  Epoch preceding_epoch_ = 0;
  io::Promise<io::Done> ready_;
};

}  // namespace highwater::engine
