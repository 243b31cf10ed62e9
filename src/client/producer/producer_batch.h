// Records on their way to one partition, with their callbacks. Kafka: ProducerBatch.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/producer/delivery.h"
#include "common/foundation/base/time.h"
#include "common/protocol/records/growing_batch.h"

namespace highwater::client {

// The callbacks of one batch; the parts of a split batch share them.
class BatchCallbacks {
 public:
  virtual ~BatchCallbacks() = default;
  // Reports `count` records from index `first` on. The report's offset is that of the first one.
  virtual void complete(std::int32_t first, std::int32_t count, const DeliveryReport& report) = 0;
};

// Stores callbacks in their own type: wrapping each in a std::function would allocate for every record.
template <class Callback>
class CallbacksOf final : public BatchCallbacks {
 public:
  void add(std::int32_t index, Callback&& callback) { entries_.emplace_back(index, std::move(callback)); }
  void complete(std::int32_t first, std::int32_t count, const DeliveryReport& report) override {
    DeliveryReport own = report;
    auto entry = std::ranges::lower_bound(entries_, first, {}, &Entry::first);
    for (; entry != entries_.end() && entry->first - first < count; ++entry) {
      if (report.offset != no_offset) own.offset = report.offset + (entry->first - first);
      entry->second(own);
    }
  }

 private:
  using Entry = std::pair<std::int32_t, Callback>;
  std::vector<Entry> entries_;
};

struct ProducerBatch;
using BatchPtr = std::shared_ptr<ProducerBatch>;

struct ProducerBatch {
  std::string_view topic;  // owned by the accumulator
  std::int32_t partition = 0;
  records::GrowingBatch records;
  std::shared_ptr<BatchCallbacks> callbacks;  // may be null
  std::int32_t first_callback = 0;
  Instant created;

  // The accumulator's accounting.
  std::size_t uncompressed_bytes = 0;
  std::size_t memory_bytes = 0;
  std::uint64_t flush_generation = 0;

  // The state of sending.
  Instant not_before;  // backoff
  std::int32_t failures = 0;
  bool in_flight = false;
  bool in_doubt = false;  // an earlier attempt may have been written
  bool reported = false;  // it expired in flight: the response only decides about sequences
  bool recompressed = false;
  api::ErrorCode last_code = api::ErrorCode::none;
  std::optional<std::int32_t> base_sequence;

  std::int32_t count() const { return records.count(); }
  // Two halves in which every record keeps its sequence and its deadline. Needs at least two records.
  std::array<BatchPtr, 2> split();
  // Returns false if that was done before.
  bool recompress(const records::BatchOptions& options);
};

}  // namespace highwater::client
