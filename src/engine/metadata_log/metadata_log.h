// The `__cluster_metadata-0` directory: log segments, snapshots and the recovery point. Used on core 0.
// Kafka: KafkaRaftLog.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "engine/metadata_log/snapshot_files.h"
#include "engine/storage/log_store.h"
#include "machines/raft/raft.h"
#include "protocol/records/batch_scan.h"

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
  io::Task<Result<void>> open(SnapshotId snapshot);
  // Writes partition.metadata unless a valid one exists.
  io::Task<Result<void>> ensure_topic_id();
  io::Task<void> close();

  const std::string& directory() const { return directory_; }
  std::string quorum_state_path() const { return directory_ + "/quorum-state"; }
  std::string bootstrap_path() const { return options_.parent_directory + "/bootstrap.checkpoint"; }
  SnapshotFiles& snapshots() { return snapshots_; }
  // Valid after open(). Use the methods below to change the end of the log.
  LogStore& store() { return *store_; }

  // The end of the snapshot that was loaded or fetched last. Records below it are never replayed.
  Offset replay_start() const { return replay_start_; }
  // The offset of the next record. Unlike the store's end, it does not move back until a rollback is reported.
  Offset next_offset() const { return next_offset_; }
  raft::LogEnd end() const;
  // Sets the epoch of the record just before the log, which end() reports while the log is empty.
  void set_preceding_epoch(Epoch epoch) { preceding_epoch_ = epoch; }

  // The store must be ready.
  void append(const records::RawBatch& batch);
  io::Task<Result<void>> truncate_to(Offset offset);
  // Discards all records and continues at the end of a snapshot. Call lower_recovery_point() first.
  io::Task<Result<void>> restart_at(Offset offset);
  // Completes when the store accepts appends again after a rollback, or on release_waiter(). One waiter at a time.
  io::Future<io::Done> wait_ready();
  void release_waiter();

  // Everything below is known to be on disk, so damage there is corruption and not a torn write.
  Offset recovery_point() const { return recovery_point_; }
  // A failure is only logged.
  io::Task<void> write_recovery_point(Offset durable_end);
  // Required before the log is cut at `end`: recovery rejects a log that ends below its recovery point.
  io::Task<Result<void>> lower_recovery_point(Offset end);

 private:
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
  StoreShared shared_;
  StoreCounters counters_;
  std::unique_ptr<LogStore> store_;
  SnapshotFiles snapshots_;
  Offset recovery_point_ = 0;
  Offset replay_start_ = 0;
  Offset next_offset_ = 0;
  Epoch preceding_epoch_ = 0;
  io::Promise<io::Done> ready_;
};

}  // namespace highwater::engine
