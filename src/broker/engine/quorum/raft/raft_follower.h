// Replicates the leader's metadata log, as a voter or an observer, and publishes what the leader reports as committed.
// A controller fsyncs fetched records before its next fetch acknowledges them. A broker does not wait for the disk,
// and fetches again whatever a crash loses. Used on core 0. Kafka: the fetch half of KafkaRaftClient, MetadataLoader.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/history_check.h"
#include "broker/engine/quorum/raft/log_replayer.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/snapshot_downloader.h"
#include "broker/engine/quorum/raft/snapshot_generator.h"
#include "broker/engine/quorum/raft/voter_announcer.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

class RaftFollower {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    QuorumStatus& status;
    MetadataLog& metadata_log;
    ImageDistributor& images;
    ControllerLink& link;
    RaftDriver& driver;
    LogReplayer& replayer;
    SnapshotGenerator& snapshots;
    Logger log;
  };
  // `on_applied` is called whenever everything known to be committed has been applied.
  RaftFollower(Deps deps, std::function<void()> on_applied);

  // Call once, after recovery.
  void start();
  // Sends one fetch, handles the response, and backs off after a failure. Calls must not overlap with each other or
  // with RaftLeader::begin_epoch().
  io::Task<void> poll();
  void stop() { announcer_.stop(); }
  // Handles a full disk (rule W11): the dropped records are fetched again.
  void handle_rollback();
  // While the disk is unusable, applies committed records without writing them, so that the broker's metadata stays
  // current. Runs beside poll(), which may be waiting for the disk, and acknowledges nothing.
  io::Task<void> follow_in_memory();

  std::int64_t fetched_records() const { return fetched_records_; }

 private:
  io::Task<bool> fetch_once();
  io::Task<bool> make_durable();
  io::Task<bool> fetch_into_memory();
  messages::FetchRequest make_request(const raft::FetchAsk& ask) const;
  io::Task<bool> may_follow(std::shared_ptr<link::Channel> channel, raft::FetchAsk ask,
                            const messages::FetchResponse& response);
  io::Task<Result<void>> handle_response(const messages::FetchResponse& response);
  Result<void> append(ByteView batches);
  io::Task<Result<void>> truncate(raft::LogEnd end);
  io::Task<Result<void>> fetch_snapshot(raft::LogEnd end);
  io::Task<Result<void>> install_snapshot(SnapshotId id);
  io::Task<Result<void>> apply_committed();
  Result<void> publish();
  void warn_if_unrepaired();
  void end_start_if_overdue();
  void log_error_once(const std::string& why);

  io::Reactor& reactor_;
  const RaftOptions& options_;
  QuorumStatus& status_;
  MetadataLog& metadata_log_;
  ImageDistributor& images_;
  ControllerLink& link_;
  RaftDriver& driver_;
  LogReplayer& replayer_;
  SnapshotGenerator& snapshots_;
  Logger log_;
  std::int64_t fetched_records_ = 0;
  std::function<void()> on_applied_;

  HistoryCheck history_;
  SnapshotDownloader downloader_;
  VoterAnnouncer announcer_;
  Offset leader_high_watermark_ = no_offset;  // from the last response
  Instant next_checkpoint_;
  bool has_checkpointed_ = false;  // since the initial catch-up
  Duration backoff_;
  std::optional<Instant> failing_since_;  // no fetch has succeeded since
  bool logged_unreachable_ = false;
  std::string last_error_;
  Instant unrepaired_warning_due_;
  io::TaskGroup checkpoint_task_;  // last, so that the coroutine is destroyed before the members it uses
};

}  // namespace highwater::engine
