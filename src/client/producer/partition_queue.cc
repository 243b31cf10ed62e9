#include "client/producer/partition_queue.h"

#include <algorithm>
#include <utility>

#include "foundation/base/check.h"

namespace highwater::client {

namespace {

records::Nullable nullable(const std::optional<std::string>& text) {
  return text.has_value() ? records::Nullable::of(as_bytes(*text)) : records::Nullable::none();
}

}  // namespace

void OutgoingBatch::report(const DeliveryReport& last) {
  DeliveryReport report = last;
  // One attempt in doubt leaves the whole in doubt, unless a later one was certain that it is written.
  if (report.certainty == Certainty::not_written && in_doubt) report.certainty = Certainty::unknown;
  tell(report);
}

void OutgoingBatch::tell(const DeliveryReport& first) {
  DeliveryReport report = first;
  for (std::size_t i = 0; i < promises.size(); ++i) {
    if (first.offset != no_offset) report.offset = first.offset + static_cast<Offset>(i);
    promises[i].complete(report);
  }
  promises.clear();
}

void PartitionQueue::add(const Message& message, io::Promise<DeliveryReport> promise, const BatchLimits& limits,
                         Instant now) {
  const std::size_t bytes = message.payload_size();
  const bool open = !batches_.empty() && batches_.back()->attempts == 0 && !batches_.back()->closed &&
                    static_cast<std::size_t>(batches_.back()->count()) < limits.records_max &&
                    batches_.back()->bytes + bytes <= limits.bytes_max;
  if (!open) {
    batches_.push_back(std::make_shared<OutgoingBatch>());
    batches_.back()->created = now;
  }
  OutgoingBatch& batch = *batches_.back();
  batch.bytes += bytes;
  std::vector<records::Header> headers;
  for (const MessageHeader& header : message.headers) headers.push_back({as_bytes(header.key), nullable(header.value)});
  batch.records.append({message.timestamp, nullable(message.key), nullable(message.value), headers});
  batch.promises.push_back(std::move(promise));
  ++record_count_;
}

void PartitionQueue::add(std::shared_ptr<OutgoingBatch> batch) {
  batch->closed = true;
  record_count_ += static_cast<std::size_t>(batch->count());
  batches_.push_back(std::move(batch));
}

std::shared_ptr<OutgoingBatch> PartitionQueue::sendable(const BatchLimits& limits, Instant now, Instant& wake) {
  bump_if_quiet();
  if (bump_wanted_ || exhausted_ || in_flight_ >= limits.in_flight_max) return nullptr;
  if (in_flight_ > 0 && identity_.id != no_producer_id && !log_knows_us_) return nullptr;
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    OutgoingBatch& batch = *batches_[i];
    if (batch.in_flight) continue;
    // A batch with a sequence is being retried: nothing overtakes it, and it waits until it is the oldest.
    if (batch.base_sequence.has_value() && i > 0) return nullptr;
    if (batch.not_before > now) {
      wake = std::min(wake, batch.not_before);
      return nullptr;
    }
    const bool full = batch.closed || static_cast<std::size_t>(batch.count()) >= limits.records_max ||
                      batch.bytes >= limits.bytes_max || i + 1 < batches_.size();
    const Instant ripe = batch.created + limits.linger;
    if (!full && batch.attempts == 0 && ripe > now) {
      wake = std::min(wake, ripe);
      return nullptr;
    }
    batch.in_flight = true;
    ++batch.attempts;
    ++in_flight_;
    return batches_[i];
  }
  return nullptr;
}

void PartitionQueue::assign_sequence(OutgoingBatch& batch) {
  if (batch.base_sequence.has_value() || identity_.id == no_producer_id) return;
  batch.base_sequence = next_sequence_;
  next_sequence_ = records::sequence_after(next_sequence_, batch.count());
}

void PartitionQueue::report(OutgoingBatch& batch, const DeliveryReport& last) {
  if (std::exchange(batch.reported, true)) return;
  record_count_ -= static_cast<std::size_t>(batch.count());
  batch.report(last);
}

void PartitionQueue::remove(const std::shared_ptr<OutgoingBatch>& batch) {
  if (batch->in_flight) --in_flight_;
  batch->in_flight = false;
  batches_.erase(std::ranges::find(batches_, batch));
}

void PartitionQueue::written(const std::shared_ptr<OutgoingBatch>& batch, Offset base_offset) {
  log_knows_us_ = true;
  remove(batch);
  report(*batch, {.certainty = Certainty::written, .offset = base_offset, .code = batch->last_code});
}

void PartitionQueue::retry(const std::shared_ptr<OutgoingBatch>& batch, Instant not_before) {
  HW_CHECK(batch->in_flight);
  if (batch->reported) return refused(batch);
  batch->in_flight = false;
  --in_flight_;
  batch->not_before = not_before;
}

bool PartitionQueue::behind_others(const OutgoingBatch& batch) const {
  return !batches_.empty() && batches_.front().get() != &batch;
}

void PartitionQueue::refused(const std::shared_ptr<OutgoingBatch>& batch) {
  const auto position = std::find(batches_.begin(), batches_.end(), batch);
  HW_CHECK(position != batches_.end());
  if (batch->base_sequence.has_value()) {
    const bool out_of_line = batch->last_code == api::ErrorCode::out_of_order_sequence_number ||
                             batch->last_code == api::ErrorCode::invalid_producer_epoch ||
                             batch->last_code == api::ErrorCode::unknown_producer_id;
    if (out_of_line || batch->in_doubt) {
      want_bump();
    } else {
      // The log knows nothing of it: those behind it move up.
      for (auto later = position + 1; later != batches_.end(); ++later) {
        OutgoingBatch& each = **later;
        if (!each.base_sequence.has_value()) continue;
        each.base_sequence = records::sequence_before(*each.base_sequence, batch->count());
      }
      next_sequence_ = records::sequence_before(next_sequence_, batch->count());
    }
  }
  remove(batch);
  report(*batch, {.certainty = Certainty::not_written, .code = batch->last_code});
}

Instant PartitionQueue::expire(Instant now, Duration limit) {
  for (std::size_t i = 0; i < batches_.size();) {
    const std::shared_ptr<OutgoingBatch> batch = batches_[i];
    if (batch->created + limit > now) return batch->created + limit;
    if (batch->in_flight) {
      report(*batch, {.certainty = Certainty::unknown, .code = batch->last_code});
      ++i;
      continue;
    }
    if (batch->base_sequence.has_value()) want_bump();
    remove(batch);
    report(*batch, {.certainty = Certainty::not_written, .code = batch->last_code});
  }
  return Instant::never();
}

void PartitionQueue::identify(ProducerIdentity identity) {
  identity_ = identity;
  next_sequence_ = 0;
  bump_wanted_ = exhausted_ = log_knows_us_ = false;
}

void PartitionQueue::drop_waiting(api::ErrorCode why) {
  std::vector<std::shared_ptr<OutgoingBatch>> dropped;
  for (const std::shared_ptr<OutgoingBatch>& batch : batches_)
    if (!batch->in_flight) dropped.push_back(batch);
  std::erase_if(batches_, [](const std::shared_ptr<OutgoingBatch>& batch) { return !batch->in_flight; });
  for (const std::shared_ptr<OutgoingBatch>& batch : dropped) {
    if (batch->base_sequence.has_value()) want_bump();
    report(*batch, {.certainty = Certainty::not_written, .code = why});
  }
}

void PartitionQueue::want_bump() { bump_wanted_ = identity_.id != no_producer_id; }

// With nothing in flight the partition may begin a new epoch: sequences count from 0 again.
void PartitionQueue::bump_if_quiet() {
  if (!bump_wanted_ || in_flight_ > 0 || keeps_epoch_) return;
  bump_wanted_ = false;
  for (std::size_t i = 0; i < batches_.size();) {
    const std::shared_ptr<OutgoingBatch> batch = batches_[i];
    batch->base_sequence.reset();
    if (!batch->in_doubt) {
      ++i;
      continue;
    }
    remove(batch);
    report(*batch, {.certainty = Certainty::unknown, .code = batch->last_code});
  }
  next_sequence_ = 0;
  log_knows_us_ = false;
  if (identity_.epoch == INT16_MAX) {
    exhausted_ = true;
  } else {
    ++identity_.epoch;
  }
}

}  // namespace highwater::client
