// Runs the append requests of one core. A request has one part per partition and completes when all parts have
// completed or its deadline passes. Kafka: ReplicaManager.appendRecords, DelayedProduce.
#pragma once

#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/queries.h"
#include "broker/engine/replication/replica_manager/append_calls.h"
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

  void on_completed(replica::TicketId ticket, ErrorCode error) override;
  void on_admitted(replica::TicketId ticket, AppendOutcome&& outcome) override;

  std::uint64_t timeouts() const { return timeouts_; }

 private:
  using AppendReply = Reply<std::vector<AppendOutcome>>;
  io::Task<void> begin_all(std::vector<TransactionQuery> queries, Reply<std::vector<TransactionResult>> reply);
  io::Task<void> append_when_created(std::vector<AppendPart> parts, AppendOptions options, AppendReply reply);
  void append_now(std::vector<AppendPart> parts, AppendOptions options, AppendReply reply);
  void start(AppendCall& call);
  void close_part(AppendCall& call, std::size_t part);
  void finish_if_done(AppendCall& call);
  void on_append_expired(AppendCall& call) override;

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  Deadlines& deadlines_;
  std::uint64_t timeouts_ = 0;
  AppendCalls calls_{*this};
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
