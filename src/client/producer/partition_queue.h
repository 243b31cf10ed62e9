// The drained batches of one partition, in order, with their sequence numbers. Pure bookkeeping; the producer sends.
// The rules are those of KIP-98, KIP-360 and Java's TransactionManager, with two differences: the epoch is bumped for
// one partition alone, and a batch that may have been written is never resent under another epoch (Java resends it,
// and may write it twice).
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "client/producer/record_accumulator.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::client {

struct ProducerIdentity {
  ProducerId id = no_producer_id;
  std::int16_t epoch = records::no_producer_epoch;

  bool operator==(const ProducerIdentity&) const = default;
};

class PartitionQueue {
 public:
  PartitionQueue(RecordAccumulator& accumulator, std::string topic, std::int32_t index)
      : accumulator_(&accumulator), topic_(std::move(topic)), index_(index) {}

  const std::string& topic() const { return topic_; }
  std::int32_t index() const { return index_; }
  bool empty() const { return batches_.empty(); }
  bool has_unsent() const { return batches_.size() > in_flight_; }
  const ProducerBatch& oldest() const { return *batches_.front(); }
  // Without an id before identify(), and again when the epochs of that id are used up.
  const ProducerIdentity& identity() const { return identity_; }
  // Sequences restart at 0.
  void identify(ProducerIdentity identity);

  void add(BatchPtr batch) { batches_.push_back(std::move(batch)); }
  // The batch that may be sent now, or null. Lowers `wake` to the end of a backoff.
  BatchPtr sendable(std::size_t in_flight_max, Instant now, Instant& wake) const;
  // Assigns the sequence at the first attempt.
  void mark_in_flight(ProducerBatch& batch);

  // The outcomes of an attempt.
  void delivered(const BatchPtr& batch, Certainty certainty, Offset base_offset);
  void retry(const BatchPtr& batch, Instant not_before);
  void split(const BatchPtr& batch);
  void failed(const BatchPtr& batch, std::string reason);

  // Nothing is sent until bump_epoch_if_due() has acted or, in a transaction, until identify().
  void request_epoch_bump() { bump_wanted_ = identity_.id != no_producer_id; }
  bool awaits_epoch_bump() const { return bump_wanted_; }
  void bump_epoch_if_due();
  // Reports the batches older than `limit`, and returns whether there were any. One in flight stays until its response
  // decides which sequence is next. Lowers `wake` to the next deadline.
  bool expire(Instant now, Duration limit, Instant& wake);
  void fail_unsent(api::ErrorCode why);
  // Reports every batch as closed.
  void abandon();

 private:
  void report(ProducerBatch& batch, DeliveryReport outcome);
  void report_undelivered(ProducerBatch& batch, DeliveryStatus status, std::string reason = {});
  std::deque<BatchPtr>::iterator remove(const BatchPtr& batch);

  RecordAccumulator* accumulator_;
  std::string topic_;
  std::int32_t index_;
  std::deque<BatchPtr> batches_;
  std::size_t in_flight_ = 0;
  // Until a batch is written under this epoch, only one is in flight: a log accepts any sequence from an unknown
  // producer, so a later batch could overtake a rejected one.
  bool log_knows_us_ = false;
  ProducerIdentity identity_;
  std::int32_t next_sequence_ = 0;
  bool bump_wanted_ = false;
};

}  // namespace highwater::client
