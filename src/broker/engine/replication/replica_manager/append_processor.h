// Runs the append requests of one core. A request has one part per partition and completes when all parts have
// completed or its deadline passes. Kafka: ReplicaManager.appendRecords, DelayedProduce.
#pragma once

#include <set>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/queries.h"
#include "broker/engine/replication/replica_manager/append_calls.h"
#include "broker/engine/replication/replica_manager/append_waits.h"
#include "broker/engine/replication/replica_manager/deadlines.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class AppendProcessor final : public AppendEvents, private AppendListener {
 public:
  AppendProcessor(io::Reactor& reactor, HostedPartitions& partitions, Deadlines& deadlines);

  void append(std::vector<AppendPart> parts, AppendOptions options, Reply<std::vector<AppendOutcome>> reply);
  // Returns false, with no effect, unless this core serves all partitions of the call.
  bool append_here(AppendCall& call);
  void begin_transactions(std::vector<TransactionQuery> queries, Reply<std::vector<TransactionResult>> reply);

  // New requests for a paused partition wait until it is resumed, and with them later ones for any of their partitions,
  // to keep the order. The caller must bound the pause.
  void pause(const TopicPartition& partition);
  void resume(const TopicPartition& partition);
  // Whether an append that has begun is not complete.
  bool has_open_append(const TopicPartition& partition) const { return calls_.has_open_part(partition); }

  void on_completed(replica::TicketId ticket, ErrorCode error) override;
  void on_admitted(replica::TicketId ticket, AppendOutcome&& outcome) override;

  std::uint64_t timeouts() const { return timeouts_; }
  const AppendWaits& waits() const { return waits_; }

 private:
  using AppendReply = Reply<std::vector<AppendOutcome>>;
  struct HeldAppend {
    std::vector<AppendPart> parts;
    AppendOptions options;
    AppendReply reply;
  };
  io::Task<void> begin_all(std::vector<TransactionQuery> queries, Reply<std::vector<TransactionResult>> reply);
  io::Task<void> append_when_created(std::vector<AppendPart> parts, AppendOptions options, AppendReply reply);
  void append_now(std::vector<AppendPart> parts, AppendOptions options, AppendReply reply);
  void start(AppendCall& call);
  io::Task<void> sample_waits();
  void close_part(AppendCall& call, std::size_t part);
  void finish_if_done(AppendCall& call);
  void on_append_expired(AppendCall& call) override;

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  Deadlines& deadlines_;
  std::uint64_t timeouts_ = 0;
  std::set<TopicPartition> paused_;
  std::vector<HeldAppend> held_;
  std::set<TopicPartition> blocked_;  // the paused partitions and those of `held_`
  AppendCalls calls_{*this};
  bool is_sampling_ = false;
  AppendWaits waits_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
