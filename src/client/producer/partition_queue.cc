#include "client/producer/partition_queue.h"

#include <algorithm>

#include "common/foundation/base/check.h"

namespace highwater::client {

void PartitionQueue::identify(ProducerIdentity identity) {
  identity_ = identity;
  next_sequence_ = 0;
  bump_wanted_ = log_knows_us_ = false;
}

BatchPtr PartitionQueue::sendable(std::size_t in_flight_max, Instant now, Instant& wake) const {
  if (bump_wanted_ || in_flight_ >= in_flight_max) return nullptr;
  if (in_flight_ > 0 && identity_.id != no_producer_id && !log_knows_us_) return nullptr;
  for (const BatchPtr& batch : batches_) {
    if (batch->in_flight) continue;
    // A batch with a sequence is being retried: nothing overtakes it, and it waits until it is the oldest.
    if (batch->base_sequence.has_value() && batch != batches_.front()) return nullptr;
    if (batch->not_before <= now) return batch;
    wake = std::min(wake, batch->not_before);
    break;
  }
  return nullptr;
}

void PartitionQueue::mark_in_flight(ProducerBatch& batch) {
  batch.in_flight = true;
  ++in_flight_;
  if (batch.base_sequence.has_value() || identity_.id == no_producer_id) return;
  batch.base_sequence = next_sequence_;
  next_sequence_ = records::sequence_after(next_sequence_, batch.count());
}

void PartitionQueue::report(ProducerBatch& batch, DeliveryReport outcome) {
  if (std::exchange(batch.reported, true)) return;
  outcome.code = batch.last_code;
  outcome.partition = index_;
  accumulator_->complete(batch, outcome);
}

void PartitionQueue::report_undelivered(ProducerBatch& batch, DeliveryStatus status, std::string reason) {
  if (batch.last_code == api::ErrorCode::topic_authorization_failed)
    reason = "Topic authorization failed for '" + topic() + "'";
  report(batch, {.certainty = batch.in_doubt || batch.in_flight ? Certainty::unknown : Certainty::not_written,
                 .status = status,
                 .reason = std::move(reason)});
}

std::deque<BatchPtr>::iterator PartitionQueue::remove(const BatchPtr& batch) {
  if (std::exchange(batch->in_flight, false)) --in_flight_;
  return batches_.erase(std::ranges::find(batches_, batch));
}

void PartitionQueue::delivered(const BatchPtr& batch, Certainty certainty, Offset base_offset) {
  log_knows_us_ = true;
  remove(batch);
  report(*batch, {.certainty = certainty, .offset = base_offset, .status = DeliveryStatus::delivered});
}

void PartitionQueue::retry(const BatchPtr& batch, Instant not_before) {
  HW_CHECK(batch->in_flight);
  if (batch->reported) return failed(batch, {});
  batch->in_flight = false;
  --in_flight_;
  batch->not_before = not_before;
}

void PartitionQueue::split(const BatchPtr& batch) {
  if (batch->reported) return failed(batch, {});
  const auto halves = batch->split();
  accumulator_->note_split(*batch);
  batches_.insert(remove(batch), halves.begin(), halves.end());
}

// The gap in the sequences is closed by a new epoch, as in Java: later batches may be in flight with theirs.
void PartitionQueue::failed(const BatchPtr& batch, std::string reason) {
  if (batch->base_sequence.has_value()) request_epoch_bump();
  remove(batch);
  report_undelivered(*batch, DeliveryStatus::failed, std::move(reason));
}

bool PartitionQueue::expire(Instant now, Duration limit, Instant& wake) {
  bool expired = false;
  for (auto each = batches_.begin(); each != batches_.end();) {
    const BatchPtr batch = *each;
    if (batch->created + limit > now) {
      wake = std::min(wake, batch->created + limit);
      break;
    }
    expired = expired || !batch->reported;
    if (!batch->in_flight && batch->base_sequence.has_value()) request_epoch_bump();
    each = batch->in_flight ? each + 1 : batches_.erase(each);
    report_undelivered(*batch, DeliveryStatus::expired);
  }
  return expired;
}

void PartitionQueue::fail_unsent(api::ErrorCode why) {
  for (BatchPtr& batch : std::exchange(batches_, {})) {
    if (batch->in_flight) {
      batches_.push_back(std::move(batch));
      continue;
    }
    if (batch->base_sequence.has_value()) request_epoch_bump();
    batch->last_code = why;
    report_undelivered(*batch, DeliveryStatus::failed);
  }
}

void PartitionQueue::abandon() {
  for (const BatchPtr& batch : batches_) report_undelivered(*batch, DeliveryStatus::closed);
}

void PartitionQueue::bump_epoch_if_due() {
  if (!bump_wanted_ || in_flight_ > 0) return;
  for (BatchPtr& batch : std::exchange(batches_, {})) {
    batch->base_sequence.reset();
    if (batch->in_doubt) {
      if (batch->last_code == api::ErrorCode::none) batch->last_code = api::ErrorCode::network_exception;
      report_undelivered(*batch, DeliveryStatus::failed);
    } else {
      batches_.push_back(std::move(batch));
    }
  }
  const auto next_epoch = static_cast<std::int16_t>(identity_.epoch + 1);
  identify(identity_.epoch == INT16_MAX ? ProducerIdentity{} : ProducerIdentity{identity_.id, next_epoch});
}

}  // namespace highwater::client
