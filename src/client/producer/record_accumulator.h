// Chooses each record's partition and encodes it into that partition's open batch; the producer drains the batches that
// are full or have lingered. Memory is bounded. This is the only part of a producer that other threads may call. It
// never blocks, and it runs callbacks without its lock. Kafka: RecordAccumulator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/producer/partitioner.h"
#include "client/producer/producer_batch.h"

namespace highwater::client {

struct BatchLimits {
  std::size_t records_max = INT32_MAX;
  std::size_t bytes_max = 16'384;
  Duration linger;
  std::size_t in_flight_max = 5;  // requests per broker, and batches per partition
  // A batch may grow to this size while earlier ones of its partition are incomplete: its records would wait anyway.
  std::size_t busy_bytes_max = 0;
  std::size_t record_bytes_max = INT32_MAX;  // of serialized_size()
  bool limits_payload_only = false;          // record_bytes_max ignores the record's headers and framing
  std::size_t memory_bytes = 32 << 20;
};

enum class Partitioning : std::uint8_t { by_key, sticky, round_robin };  // by_key is sticky for records without a key

// The upper bound for a batch of this record alone. Kafka: DefaultRecordBatch.estimateBatchSizeUpperBound.
inline std::size_t serialized_size(const records::NewRecord& record) {
  return records::batch_header_size + records::GrowingBatch::size_max(record);
}

enum class Appended : std::uint8_t {
  accepted,
  accepted_wake_producer,  // the caller must have Producer::wake() called on the reactor
  unknown_topic,           // try again after Producer::wait_for_topic()
  no_partition,
  no_memory,  // try again when has_memory()
  too_large,
  sealed,  // the transaction is ending or has ended
  closed,
};

class RecordAccumulator {
 public:
  struct Hooks {
    std::function<Instant()> now;            // the reactor's clock, read by the appending thread once per batch
    std::function<void()> on_progress = {};  // has_memory() or is_flushed() may have become true
  };
  struct Destination {
    std::string_view topic;
    std::optional<std::int32_t> partition = {};
    bool unchecked = false;  // a given partition is accepted although the metadata does not list it yet
    bool can_wait = false;   // an expired topic counts as unknown; otherwise its last partition count is used
  };

  RecordAccumulator(const BatchLimits& limits, Partitioning partitioning, std::uint64_t seed, Hooks hooks);

  // Copies the record. `callback` may be null; it is moved from only on acceptance and is called once, on the reactor,
  // with a DeliveryReport. All calls on one accumulator must use the same callback type.
  template <class Callback>
  Appended append(const Destination& to, const records::NewRecord& record, Callback* callback) {
    const std::lock_guard lock(mutex_);
    ProducerBatch* batch = nullptr;
    const Appended result = append_locked(to, record, batch);
    if (batch == nullptr || callback == nullptr) return result;
    if (batch->callbacks == nullptr) batch->callbacks = std::make_shared<CallbacksOf<Callback>>();
    static_cast<CallbacksOf<Callback>&>(*batch->callbacks).add(batch->count() - 1, std::move(*callback));
    return result;
  }
  // Whether a caller that was refused should try again. True only once a quarter of the memory is free, so that it is
  // not woken for every batch.
  bool has_memory(std::size_t record_bytes);
  // Makes all open batches ready; the caller wakes the producer. Returns the argument for is_flushed().
  std::uint64_t begin_flush();
  bool is_flushed(std::uint64_t generation) const;
  std::size_t incomplete_records() const;
  // Refuses further records.
  void close();
  bool is_closed() const;

  // The rest is for the producer.

  // `available` lists the partitions for records without a key: those that have a leader, or one in the preferred rack.
  void set_partitions(std::string_view topic, std::int32_t count, std::vector<std::int32_t> available);
  // Those that have not expired.
  std::vector<std::string> topics() const;
  // Marks the topics that have had no record for `idle_max` as expired, and returns them.
  std::vector<std::string> expire_topics(Duration idle_max);
  // Refuses records until unseal(). Returns false, and does nothing, if any record is incomplete.
  bool try_seal();
  void unseal();
  struct Drained {
    std::vector<BatchPtr> batches;
    Instant next;  // when to drain again at the latest
  };
  // A batch that has lingered stays open while `is_blocked` says that it could not be sent anyway.
  Drained drain(Instant now, const std::function<bool(const ProducerBatch&)>& is_blocked);
  // The batch was too large and continues as two. Later batches of its topic are at most half its size.
  void note_split(const ProducerBatch& batch);
  // Runs the callbacks and releases the memory.
  void complete(ProducerBatch& batch, const DeliveryReport& report);

 private:
  struct Partition {
    BatchPtr open;
    std::list<Partition*>::iterator lingering;  // valid while a batch is open
    std::size_t incomplete_batches = 0;         // without the open one
  };
  struct Topic {
    std::string_view name;
    StickyPartitioner sticky;
    std::size_t batch_bytes_max = 0;
    std::int32_t partition_count = 0;  // 0: no metadata yet
    std::vector<std::int32_t> available = {};
    std::size_t round_robin = 0;
    std::optional<Instant> last_used = {};  // empty: expired
    std::deque<Partition> partitions = {};  // only grows, so that pointers stay valid
  };

  Appended append_locked(const Destination& to, const records::NewRecord& record, ProducerBatch*& batch);
  Topic* find_topic(std::string_view name);
  Topic& ensure_topic(std::string_view name);
  std::int32_t choose_partition(Topic& topic, const records::NewRecord& record, std::size_t bytes);
  std::size_t batch_bytes_max(const Topic& topic, const Partition& partition) const;
  void open_batch(Topic& topic, std::int32_t index);
  void close_batch(Partition& partition);
  bool quarter_is_free() const { return memory_bytes_ <= limits_.memory_bytes / 4 * 3; }

  const BatchLimits limits_;
  const Partitioning partitioning_;
  const Hooks hooks_;
  mutable std::mutex mutex_;
  Random random_;
  std::map<std::string, Topic, std::less<>> topics_;
  Topic* last_topic_ = nullptr;
  std::list<Partition*> lingering_;  // those with an open batch, oldest first
  std::vector<BatchPtr> ready_;
  std::map<std::uint64_t, std::size_t> incomplete_batches_;  // by flush generation
  std::uint64_t flush_generation_ = 0;
  std::size_t incomplete_records_ = 0;
  std::size_t memory_bytes_ = 0;
  Instant next_drain_ = Instant::never();
  bool wake_requested_ = false;  // since the last drain
  bool memory_wanted_ = false;
  bool sealed_ = false;
  bool closed_ = false;
};

}  // namespace highwater::client
