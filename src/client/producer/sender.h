// The loop of a producer: drains the accumulator, sends batches to their leaders, and retries, splits or fails them.
// Connecting, metadata and producer ids are tasks beside the loop, so one slow broker delays no other. Kafka: Sender.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/producer/produce_request.h"
#include "client/producer/producer_options.h"
#include "common/foundation/compress/context_shelf.h"

namespace highwater::client {

class Sender {
 public:
  // All arguments must outlive it. `transactions` is null without a transactional id.
  Sender(Cluster& cluster, const ProducerOptions& options, RecordAccumulator& accumulator, Transactions* transactions);
  // Closes the accumulator and reports the remaining records as closed.
  ~Sender();
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  void wake();
  // Ready when every record has its report. No batch lingers meanwhile.
  io::Future<io::Done> drained();
  // Also waits for the requests in flight, even those whose records have expired.
  io::Future<io::Done> idle();
  // Restarts all sequences if the identity is a new one. Only while idle.
  void set_identity(ProducerIdentity identity);
  // Passes the cluster's cached metadata of a topic to the accumulator; returns the topic's error.
  api::ErrorCode publish_partitions(const std::string& topic);

 private:
  using Waiters = std::vector<io::Promise<io::Done>>;
  // A task that runs once at a time, with a backoff in between.
  struct Retried {
    bool running = false;
    std::int32_t failures = 0;
    Instant not_before;
  };
  struct Broker {
    Retried connecting;
    std::shared_ptr<link::Channel> dialled;  // until the next pass, so that no other client borrows it first
    std::weak_ptr<link::Channel> last_used;
    std::size_t in_flight = 0;
  };
  // What the queues need in one pass.
  struct Work {
    std::map<NodeId, std::vector<PartitionQueue*>> by_leader;
    std::set<std::string> stale_topics;
    GroupPartitions not_in_transaction;
    bool needs_producer_id = false;
  };

  io::Task<void> run();
  io::Task<void> wake_at(Instant moment);
  io::Future<io::Done> add_waiter(Waiters& waiters);
  void notify_waiters();
  // Returns whether there were new batches.
  bool drain_accumulator();
  void serve_queues();
  void plan(PartitionQueue& queue, Work& work);
  // For a broker without a channel: whether the last one serves another client now, and has not failed.
  static bool is_lent_out(const Broker& broker);
  void serve_broker(NodeId node, std::vector<PartitionQueue*>& queues);
  std::vector<ProduceEntry> collect(std::vector<PartitionQueue*>& queues);
  io::Task<void> produce(Broker& broker, std::shared_ptr<link::Channel> channel, std::vector<ProduceEntry> entries);
  void handle_error(PartitionQueue& queue, const BatchPtr& batch, const ClientError& error);
  void fail_unsent(PartitionQueue& queue, const ClientError& error);

  bool try_start(Retried& task);
  void finish(Retried& task, std::int32_t failures);
  io::Task<void> connect(NodeId node);
  io::Task<void> refresh_metadata(std::vector<std::string> topics);
  io::Task<void> init_producer_id();
  io::Task<void> add_to_transaction(GroupPartitions partitions);
  Instant now() const { return cluster_->reactor().now(); }
  Instant after_backoff(std::int32_t failures);

  Cluster* cluster_;
  const ProducerOptions* options_;
  RecordAccumulator* accumulator_;
  Transactions* transactions_;
  compress::ContextShelf shelf_;
  ProducerIdentity identity_;
  std::map<std::pair<std::string_view, std::int32_t>, PartitionQueue> queues_;  // the accumulator owns the names
  std::map<NodeId, Broker> brokers_;
  Retried refreshing_;
  Retried identifying_;
  bool adding_partitions_ = false;
  bool metadata_wanted_ = false;             // of the topics with unsent batches
  Instant metadata_due_ = Instant::never();  // of all topics
  Instant next_wake_ = Instant::never();
  std::set<Instant> timers_;
  bool woken_ = false;
  io::Promise<io::Done> sleeper_;
  Waiters drain_waiters_;
  Waiters idle_waiters_;
  io::TaskGroup tasks_;  // last: its frames use all of the above
};

}  // namespace highwater::client
