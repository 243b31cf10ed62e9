// What one partition remembers of one producer. Kafka: ProducerStateEntry.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/limits.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::log {

struct CachedBatch {
  std::int32_t last_sequence = records::no_sequence;
  std::int32_t offset_delta = 0;  // last offset - first offset
  Offset last_offset = no_offset;
  std::int64_t timestamp = records::no_timestamp;

  std::int32_t first_sequence() const { return records::sequence_before(last_sequence, offset_delta); }
  Offset first_offset() const { return last_offset - offset_delta; }
  bool operator==(const CachedBatch&) const = default;
};

// The batches of an epoch are forgotten when the epoch changes.
class ProducerEntry {
 public:
  std::int16_t epoch = records::no_producer_epoch;
  std::int32_t coordinator_epoch = -1;
  std::int64_t last_timestamp = records::no_timestamp;
  Offset txn_first_offset = no_offset;  // -1: no transaction open
  Instant marked_over;                  // the connection of the last marker; known to the leader alone

  bool has_open_transaction() const { return txn_first_offset >= 0; }
  // Written so that any timestamp will do: it is what a client sent.
  bool expires(WallTime now, std::int64_t expiration_ms) const {
    return !has_open_transaction() && last_timestamp <= now.ms - expiration_ms;
  }
  bool has_batches() const { return count_ != 0; }
  // The oldest first.
  std::span<const CachedBatch> batches() const { return {batches_.data(), count_}; }
  std::int32_t last_sequence() const { return has_batches() ? batches().back().last_sequence : records::no_sequence; }
  Offset last_offset() const { return has_batches() ? batches().back().last_offset : no_offset; }
  std::int32_t last_offset_delta() const { return has_batches() ? batches().back().offset_delta : 0; }

  void enter_epoch(std::int16_t next);
  void remember(const CachedBatch& batch);
  std::optional<CachedBatch> find(std::int32_t first_sequence, std::int32_t last_sequence) const;

 private:
  std::size_t count_ = 0;
  std::array<CachedBatch, cached_batches_max> batches_;
};

}  // namespace highwater::log
