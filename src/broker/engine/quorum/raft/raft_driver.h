// Owns the Raft state machine and runs elections: drives its timer, writes `quorum-state`, and exchanges Vote,
// BeginQuorumEpoch and EndQuorumEpoch with the other voters. The election state is on disk before any request or
// response that depends on it is sent. Used on core 0. Kafka: QuorumState and the election half of KafkaRaftClient.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/raft/controller_link.h"
#include "broker/engine/quorum/raft/notifier.h"
#include "broker/engine/quorum/raft/quorum_status.h"
#include "broker/engine/quorum/raft/raft_options.h"
#include "broker/machines/raft/raft.h"
#include "common/link/peers.h"

namespace highwater::engine {

class MetadataLog;

class RaftDriver {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    QuorumStatus& status;
    MetadataLog& metadata_log;
    ControllerLink& link;
    Logger log;
  };
  // advance() calls `on_not_leading` before anything else whenever the state machine is not the leader.
  RaftDriver(Deps deps, std::function<void()> on_not_leading);

  void initialize(raft::Raft recovered) { raft_.emplace(std::move(recovered)); }
  bool initialized() const { return raft_.has_value(); }
  void start_timer();
  // Resigns and waits up to a second for the voters to acknowledge, which saves them an election timeout.
  io::Task<void> resign();
  // Cancels the timer and all requests to voters.
  void stop();
  // Completes when the election state is on disk, or the write has failed.
  io::Task<void> wait_persisted();
  // How long the last write of the election state took.
  Duration last_persist_time() const { return last_persist_time_; }

  // Requires initialized(). Call advance() after any input that can change the role or produce output.
  raft::Raft& raft() { return *raft_; }
  const raft::Raft& raft() const { return *raft_; }
  void advance();
  // Wakes the timer if the state machine's next deadline has become earlier.
  void update_timer();
  // No election may start while the log is being flushed, truncated or replaced.
  void suspend_timer() { timer_suspended_ = true; }
  void resume_timer() {
    timer_suspended_ = false;
    update_timer();
  }

  // These four may be called before initialize().
  bool leads() const { return initialized() && raft_->leads(); }
  bool leads_alone() const { return initialized() && raft_->leads_alone(); }
  NodeId leader() const { return initialized() ? raft_->leader() : no_node; }
  Offset high_watermark() const { return initialized() ? raft_->high_watermark().value_or(no_offset) : no_offset; }

  // Notified when the role or the leader changes, on failure and on stop.
  Notifier& role_changed() { return role_changed_; }
  // Returns the first records of an epoch that this node has won, once.
  std::optional<raft::EpochStart> take_won_epoch() { return std::exchange(won_epoch_, std::nullopt); }
  // Reports that the presumed leader does not respond. The next fetch goes to another controller.
  void lose_leader(raft::Raft::Loss loss);
  // Returns and forgets the last leader whose connection broke.
  std::optional<NodeId> take_disconnected_leader() { return std::exchange(disconnected_leader_, std::nullopt); }

  // Inbound election requests. Each returns when its response may be sent.
  io::Task<raft::VoteAnswer> vote(raft::VoteAsk ask);
  io::Task<raft::Answer> begin_epoch(raft::BeginAsk ask, std::optional<io::Address> leader);
  io::Task<raft::Answer> end_epoch(raft::EndAsk ask);

  std::optional<io::Address> address_of(NodeId node) const;
  std::vector<KnownController> other_voters() const;
  // Voters that were found at another address than the log's. Only voter_channel() goes there. That cannot change the
  // outcome of an election, because a vote request names the voter's directory id, and any other node refuses it.
  void set_moved_voters(std::vector<KnownController> moved);
  // Returns null if the voter is unknown or unreachable.
  io::Task<std::shared_ptr<link::Channel>> voter_channel(NodeId voter);
  // Separate from the ControllerLink, so that elections never wait behind a fetch.
  link::Peers& peers() { return peers_; }

  // How long the last election took in which this node was a candidate.
  std::optional<Duration> last_election() const { return last_election_; }

 private:
  void time_election();
  io::Task<void> process_output();
  io::Task<void> run_timer();
  io::Task<Result<void>> persist_election(raft::ElectionState state);
  io::Task<bool> may_respond();
  io::Task<void> send_vote(raft::VoteAsk ask);
  io::Task<void> send_begin_epoch(raft::BeginAsk ask);
  io::Task<void> send_end_epoch(raft::EndAsk ask);

  io::Reactor& reactor_;
  const RaftOptions& options_;
  QuorumStatus& status_;
  MetadataLog& metadata_log_;
  ControllerLink& link_;
  Logger log_;
  std::function<void()> on_not_leading_;

  std::optional<raft::Raft> raft_;
  link::Peers peers_;
  std::vector<KnownController> moved_voters_;
  Notifier timer_;
  Instant timer_deadline_;
  bool timer_suspended_ = false;
  Notifier role_changed_;
  raft::Raft::Role notified_role_ = raft::Raft::Role::unattached;
  bool processing_output_ = false;
  Notifier output_processed_;
  bool persisting_ = false;
  std::optional<raft::ElectionState> deferred_election_;  // of a broker: not written yet
  Duration last_persist_time_;
  int end_epochs_in_flight_ = 0;
  std::optional<raft::EpochStart> won_epoch_;
  std::optional<NodeId> disconnected_leader_;
  std::optional<Instant> election_started_;
  std::optional<Duration> last_election_;
  // Last, so that the coroutines are destroyed before the members they use.
  io::TaskGroup output_task_;
  std::optional<io::TaskGroup> cancellable_;  // the timer and outbound requests; empty after stop()
};

}  // namespace highwater::engine
