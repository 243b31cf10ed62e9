// The one producer under the library, the tools and the simulator. It batches per partition, retries across reconnects
// and leader changes, and keeps the order of a partition (with idempotence, or with one request in flight). Every
// record gets exactly one report, after delivery_timeout at the latest. Runs on the reactor of the cluster, which must
// outlive it. Kafka: KafkaProducer.
//
// With a transactional id, records outside begin_transaction() and end_transaction() fail with INVALID_TXN_STATE. Once
// a record of a transaction has failed, the rest of it is not sent.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "client/cluster/cluster.h"
#include "client/producer/producer_options.h"

namespace highwater::client {

class Sender;

// What counts against BatchLimits::record_bytes_max.
std::size_t serialized_size(const Message& message);

class Producer {
 public:
  Producer(Cluster& cluster, ProducerOptions options);
  // For records from other threads, which append to the accumulator in place of send(). It must outlive the producer.
  Producer(Cluster& cluster, ProducerOptions options, RecordAccumulator& accumulator);
  ~Producer();
  Producer(const Producer&) = delete;
  Producer& operator=(const Producer&) = delete;

  const ProducerOptions& options() const { return options_; }

  // Loads the topic's metadata, for up to block_max. `on_retry`, if set, sees every error that is retried.
  using ErrorObserver = std::function<void(const ClientError&)>;
  io::Task<ClientResult<void>> wait_for_topic(std::string topic, ErrorObserver on_retry = {});
  // any_partition needs wait_for_topic() first. A message for which there is no memory fails at once.
  io::Future<DeliveryReport> send(const Message& message);
  // If not, lingering batches are sent now, and the caller should wait for a report.
  bool has_memory(std::size_t serialized_bytes);
  // Makes the producer look at the accumulator.
  void wake();
  // Records without a report.
  std::size_t queued() const { return accumulator_->incomplete_records(); }
  // Ready when every record has its report. No batch lingers meanwhile.
  io::Future<io::Done> drained();

  // See Transactions. These need a transactional id.
  io::Task<ClientResult<void>> take_over();
  ClientResult<void> begin_transaction();
  io::Task<ClientResult<void>> send_offsets(std::string group, MemberIdentity who,
                                            std::map<GroupPartition, OffsetToCommit> offsets);
  // A commit waits for all records. An abort waits for those in flight and fails the others.
  io::Task<ClientResult<void>> end_transaction(Transactions::End end);

 private:
  void start();
  Transactions& transactions();

  Cluster* cluster_;
  ProducerOptions options_;
  std::unique_ptr<RecordAccumulator> own_accumulator_;
  RecordAccumulator* accumulator_;
  std::unique_ptr<Transactions> transactions_;
  std::unique_ptr<Sender> sender_;
};

}  // namespace highwater::client
