// The leader's write path. Used on core 0. Kafka: LeaderState and the append half of KafkaRaftClient.
//
//   append -> fsync -> durable on a majority -> high watermark -> publish the image -> complete the waiter
//
// Images are published and waiters completed in log order, and never before their records are committed.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/describe_quorum.h"
#include "broker/engine/quorum/raft/log_replayer.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/snapshot_generator.h"
#include "broker/machines/raft/observers.h"
#include "common/foundation/metrics/histogram.h"

namespace highwater::engine {

// Waits for a commit. At most one of its methods is called, once.
class CommitWaiter {
 public:
  virtual ~CommitWaiter() = default;
  virtual void on_committed() = 0;
  // This node lost the leadership or the records. Another leader may still commit them.
  virtual void on_abandoned() = 0;
};

// Implemented by the controller. Kafka: RaftClient.Listener.
class LeaderListener {
 public:
  virtual ~LeaderListener() = default;
  // Completes when no background work uses the loader.
  virtual io::Future<io::Done> wait_idle() = 0;
  // The whole log is replayed and the epoch's first batch is appended. Must call RaftLeader::activate() or fail.
  virtual Result<void> on_elected() = 0;
  // The loader was reset to the committed image, so all uncommitted state is void.
  virtual void on_reset() = 0;
  virtual void on_stepped_down() = 0;
  // The disk is full and records were dropped. This node still leads, and continues from RaftLeader::latest_image().
  virtual void on_rolled_back() = 0;
};

class RaftLeader {
 public:
  struct Deps {
    io::Reactor& reactor;
    QuorumStatus& status;
    MetadataLog& metadata_log;
    ImageDistributor& images;
    RaftDriver& driver;
    LogReplayer& replayer;
    SnapshotGenerator& snapshots;
    Logger log;
  };
  explicit RaftLeader(Deps deps);
  // Required before begin_epoch().
  void set_listener(LeaderListener& listener) { listener_ = &listener; }

  // Takes over after a won election, unless the leadership is lost meanwhile. A failure is fatal.
  io::Task<Result<void>> begin_epoch(raft::EpochStart begin);
  // Starts to accept writes. `first` is published when everything appended so far is committed.
  void activate(metadata::Publication first);
  // Abandons all uncommitted writes and returns to the committed image. Does nothing unless is_active().
  void step_down();
  // Abandons all uncommitted writes after a fatal error.
  void abort();
  // Accepts no further writes. A running flush continues; drained() waits for it.
  void stop();
  io::Future<io::Done> drained() { return flush_task_.drained(); }

  // Whether this node is the active controller.
  bool is_active() const { return active_; }
  // Counts activations, so that a task can detect that the leadership it was started for has ended.
  std::uint64_t generation() const { return generation_; }
  bool is_current(std::uint64_t generation) const { return active_ && generation == generation_; }
  bool can_append() const { return active_ && metadata_log_.store().ready(); }
  BatchPlace next_place() const;
  // The image at the end of the log, committed or not.
  metadata::ImageHandle latest_image() const;
  QuorumLeader describe() const;

  // Appends a batch that was encoded for next_place(). For the batches before activate().
  void append(const BatchBytes& bytes);
  // Appends likewise. On commit, publishes `publication` and completes `waiter`; either may be absent.
  void append(const BatchBytes& bytes, std::optional<metadata::Publication> publication,
              std::unique_ptr<CommitWaiter> waiter);
  // Completes `waiter` when everything appended so far is committed.
  void when_committed(std::unique_ptr<CommitWaiter> waiter);
  // Call after the last append of an operation.
  void start_flush();

  // Records that `replica` has everything below `log_end`.
  void on_fetch(const raft::ReplicaKey& replica, Offset log_end);
  const raft::Observers& replicas() const { return replicas_; }
  // Call before records or a snapshot below `end` go to `node`. Elections rely on what a broker was never sent.
  void on_sending(NodeId node, Offset end);
  const std::map<NodeId, Offset>& sent_ends() const { return sent_ends_; }
  // Notified when more of the log is durable or committed, and when the leadership ends.
  Notifier& log_advanced() { return log_advanced_; }

  // A follower needs records or a snapshot that are damaged here. A new snapshot takes their place.
  void replace_damaged(const std::string& why) { snapshots_.replace_damaged(why); }

  // Handles a full disk (rule W11). Returns false if the node must handle it as a follower instead.
  bool handle_rollback(Offset end);

  std::int64_t appended_records() const { return appended_records_; }
  const metrics::Histogram& commit_latency() const { return commit_latency_; }

 private:
  struct Pending {
    Offset end = 0;  // one past its last record
    std::uint64_t bytes = 0;
    std::optional<metadata::Publication> publication;
    std::unique_ptr<CommitWaiter> waiter;
    Instant appended = {};  // if it has bytes
  };

  static void abandon(const std::deque<Pending>& writes);
  void reset_to_committed();
  io::Task<void> flush_loop();
  void check_high_watermark();
  void complete_up_to(Offset high_watermark);
  io::Task<void> checkpoint_loop(std::uint64_t generation);

  io::Reactor& reactor_;
  QuorumStatus& status_;
  MetadataLog& metadata_log_;
  ImageDistributor& images_;
  RaftDriver& driver_;
  LogReplayer& replayer_;
  SnapshotGenerator& snapshots_;
  Logger log_;
  LeaderListener* listener_ = nullptr;

  bool active_ = false;
  std::uint64_t generation_ = 0;
  Offset activation_end_ = 0;  // the log end at activate()
  Offset flushed_ = 0;         // in this generation
  Offset last_committed_ = no_offset;
  Offset rolled_back_to_ = no_offset;  // by the last full disk in this generation
  std::deque<Pending> pending_;
  raft::Observers replicas_;            // the voters and observers that have fetched from this leader
  std::map<NodeId, Offset> sent_ends_;  // of registered brokers, in this generation
  Notifier log_advanced_;
  std::int64_t appended_records_ = 0;
  metrics::Histogram commit_latency_;
  // Last, so that the coroutines are destroyed before the members they use.
  io::TaskGroup flush_task_;
  io::TaskGroup checkpoint_tasks_;
};

}  // namespace highwater::engine
