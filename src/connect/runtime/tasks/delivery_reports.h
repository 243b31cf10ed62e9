// Collects what Kafka answers for a source's records. The callbacks run on the producer's event loop.
#pragma once

#include <atomic>
#include <deque>
#include <mutex>

#include "connect/api/kafka_source.h"
#include "connect/runtime/tasks/ends_tracker.h"

namespace highwater::connect {

class DeliveryReports {
 public:
  struct Refusal {
    kafka::Error error;
    std::optional<Undelivered> copied;
  };

  kafka::OnDelivery callback() {
    return [this](const auto& result) { on_delivery(result, std::nullopt); };
  }
  // Only with ends().
  kafka::OnDelivery callback(CaptureEnds::Ticket ticket) {
    return [this, ticket](const kafka::Result<kafka::Delivered>& result) {
      ends_->update([&](CaptureEnds& ends) {
        return result ? ends.on_delivered(ticket, result->partition, result->offset) : ends.on_refused(ticket);
      });
      on_delivery(result, std::nullopt);
    };
  }
  kafka::OnDelivery callback(const CopiedRecord& copied) {
    while (streams_.size() <= copied.stream) streams_.push_back({this, static_cast<std::uint32_t>(streams_.size())});
    const Stream* const stream = &streams_[copied.stream];
    const std::int64_t origin = copied.source_offset;
    if (!copied.wants_receipt)
      return [stream, origin](const auto& result) { stream->owner->on_delivery(result, stream->number, origin); };
    return [stream, origin](const auto& result) {
      stream->owner->on_delivery(result, stream->number, origin);
      if (!result || result->offset < 0) return;
      const std::lock_guard lock(stream->owner->mutex_);
      stream->owner->receipts_.push_back({stream->number, origin, result->offset});
    };
  }

  // Precedes the first record.
  void track_ends(std::shared_ptr<EndsTracker> ends) { ends_ = std::move(ends); }
  EndsTracker* ends() const { return ends_.get(); }

  bool has_acknowledgements() const { return acknowledged_ != taken_; }
  bool take_acknowledgements() {
    const std::int64_t before = std::exchange(taken_, acknowledged_.load());
    return taken_ != before;
  }
  std::vector<Refusal> take_refusals() { return take(refusals_); }
  std::vector<Receipt> take_receipts() { return take(receipts_); }

 private:
  // With it, the callback of a copied record is small enough for std::function not to allocate.
  struct Stream {
    DeliveryReports* owner;
    std::uint32_t number;
  };

  void on_delivery(const kafka::Result<kafka::Delivered>& result, std::optional<std::uint32_t> stream,
                   std::int64_t origin = 0) {
    if (result)
      return acknowledged_.store(acknowledged_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    const std::lock_guard lock(mutex_);
    refusals_.push_back({result.error()});
    if (stream) refusals_.back().copied = Undelivered{*stream, origin};
  }

  template <class List>
  List take(List& list) {
    const std::lock_guard lock(mutex_);
    return std::exchange(list, {});
  }

  std::shared_ptr<EndsTracker> ends_;
  std::deque<Stream> streams_;
  std::atomic<std::int64_t> acknowledged_ = 0;
  std::int64_t taken_ = 0;  // of these
  std::mutex mutex_;        // guards the next two
  std::vector<Refusal> refusals_;
  std::vector<Receipt> receipts_;
};

}  // namespace highwater::connect
