// A producer with the manners of Kafka's: batches per partition, acks 0, 1 or all, idempotent or not, retries with
// back-off over reconnects and new leaders, a report after delivery_timeout at the latest, order kept per partition
// (with idempotence, or with one request in flight). Every message ends in exactly one report, also when the producer
// is closed. On one reactor; the cluster must outlive it.
//
// With a transactional id it takes records only between begin_transaction() and end_transaction(); others end as not
// written, with INVALID_TXN_STATE. Once a record of a transaction is lost, the rest of it is not sent.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/producer/partition_queue.h"
#include "client/producer/transactions.h"
#include "foundation/compress/context_shelf.h"
#include "protocol/messages/fwd.h"

namespace highwater::client {

enum class Idempotence : std::uint8_t { off, on };

struct ProducerOptions {
  std::int16_t acks = -1;  // 0, 1, or -1 for all in-sync replicas; idempotence needs -1
  Idempotence idempotence = Idempotence::on;
  records::Codec codec = records::Codec::none;
  compress::Levels levels = {};
  BatchLimits limits;
  std::size_t queued_max = 100'000;  // messages not yet reported
  Duration delivery_timeout = Duration::from_seconds(120);
  std::int32_t request_timeout_ms = 30'000;  // what the broker may take for acks=all
  Duration backoff_min = Duration::from_ms(100);
  Duration backoff_max = Duration::from_seconds(1);
  TransactionOptions transactions = {};  // without an id there are none
};

class Producer {
 public:
  Producer(Cluster& cluster, ProducerOptions options);
  ~Producer();
  Producer(const Producer&) = delete;
  Producer& operator=(const Producer&) = delete;

  // not_written at once when queued_max messages wait already.
  io::Future<DeliveryReport> send(Message message);
  // A batch that was gathered elsewhere, with the moment of its creation; it hears itself how it ended. queued_max does
  // not count here.
  void send(const std::string& topic, std::int32_t partition, std::shared_ptr<OutgoingBatch> batch);
  // Whether batches of that partition wait for others in flight.
  bool is_behind(const std::string& topic, std::int32_t partition) const;
  std::size_t queued() const { return queued_; }
  // Ready when every message that was sent so far has its report. One waiter at a time; while it waits no batch
  // lingers.
  io::Future<io::Done> drained();

  // As Transactions has them; HW_CHECKs that there is a transactional id.
  io::Task<ClientResult<void>> take_over();
  ClientResult<void> begin_transaction();
  io::Task<ClientResult<void>> send_offsets(std::string group, MemberIdentity who,
                                            std::map<GroupPartition, OffsetToCommit> offsets);
  // What waits is not sent any more. end_transaction() follows.
  void give_up_transaction();
  // A commit waits for all records before; an abort for those under way.
  io::Task<ClientResult<void>> end_transaction(Transactions::End end);

 private:
  using Key = std::pair<std::string, std::int32_t>;
  struct Share {  // one partition's part of a request
    PartitionQueue* queue;
    std::shared_ptr<OutgoingBatch> batch;
    Uuid topic_id;
  };
  using ChannelPtr = std::shared_ptr<link::Channel>;

  io::Task<void> run();
  io::Task<void> serve_once();
  io::Task<void> get_identity();
  void identify_queues();
  // False: nothing may be sent now.
  io::Task<bool> join_transaction();
  io::Task<void> settled();
  io::Task<void> refresh(std::vector<std::string> topics);
  void serve_leader(NodeId node);
  io::Task<void> exchange(ChannelPtr channel, std::vector<Share> shares, std::int16_t version);
  std::vector<Share> collect(NodeId node);
  messages::ProduceRequest request_of(std::vector<Share>& shares);
  Slice seal_batch(Share& share);
  PartitionQueue& queue_of(const std::string& topic, std::int32_t partition);
  io::Task<void> dial(NodeId node);
  void settle(Share& share, api::ErrorCode code, Offset base_offset);
  void settle_all(std::vector<Share>& shares, link::LinkError error);
  void apply(Share& share, WriteMeaning meaning, Offset base_offset);
  io::Task<void> watch_time();
  Duration backoff(std::int32_t attempts);
  void wake();
  void count_reports();

  Cluster* cluster_;
  ProducerOptions options_;
  compress::ContextShelf shelf_;
  ProducerIdentity identity_;
  std::unique_ptr<Transactions> transactions_;
  std::map<Key, std::unique_ptr<PartitionQueue>> queues_;
  std::map<NodeId, Instant> not_before_;  // brokers that could not be reached
  std::set<NodeId> dialled_;              // just now
  std::size_t queued_ = 0;
  bool metadata_wanted_ = false;
  Instant metadata_not_before_;
  std::int32_t failures_ = 0;
  Instant next_wake_ = Instant::never();
  bool awake_ = false;
  io::Promise<io::Done> sleeper_;
  io::Promise<io::Done> drained_;
  io::TaskGroup tasks_;  // last: its frames use all of the above
};

}  // namespace highwater::client
