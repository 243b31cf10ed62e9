// Records on their way from the program's threads to the producer's loop. Whoever sends writes the record into the open
// batch of its partition; the loop takes batches that are full, that have lingered, or that somebody waits for. Bounded
// by buffer.memory. The threads of the program and the loop share it; whatever waits or calls the program does so
// without its lock.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/library/settings.h"
#include "client/producer/partition_queue.h"
#include "client/producer/partitioner.h"
#include "foundation/base/random.h"

namespace highwater::kafka {

class Gatherer;

class GatheredBatch final : public client::OutgoingBatch {
 public:
  GatheredBatch(Gatherer& gatherer, const std::string& topic, std::int32_t partition, std::size_t expected_bytes)
      : OutgoingBatch(expected_bytes), topic(&topic), partition(partition), gatherer_(&gatherer) {}
  // Records that nobody reported about end as closed.
  ~GatheredBatch() override;

  const std::string* topic;  // the gatherer keeps it
  std::int32_t partition;
  std::uint64_t flushed_with = 0;
  std::size_t memory_bytes = 0;
  std::vector<std::pair<std::int32_t, OnDelivery>> listeners;  // by the number of the record

 protected:
  void tell(const client::DeliveryReport& first) override;

 private:
  void end(const Result<Delivered>& first);

  Gatherer* gatherer_;
  bool told_ = false;
};

using GatheredBatches = std::vector<std::shared_ptr<GatheredBatch>>;

class Gatherer {
 public:
  Gatherer(const ProducerSettings& settings, std::uint64_t seed) : settings_(&settings), random_(seed) {}
  Gatherer(const Gatherer&) = delete;
  Gatherer& operator=(const Gatherer&) = delete;

  // -- The program's side.
  enum class Added : std::uint8_t {
    quietly,        // the loop knows enough
    for_the_loop,   // it must be told that there is something to take
    unknown_topic,  // not taken: tell how many partitions it has, and come again
    no_partition,   // not taken: the topic has no such partition
    no_memory,      // not taken: buffer.memory is used up; see wait_for_memory()
    closed
  };
  Added add(const Record& record, std::int64_t timestamp, OnDelivery& done);
  // False when the time was over first.
  bool wait_for_memory(std::size_t bytes, Duration limit);
  void set_partitions(const std::string& topic, std::int32_t count);
  std::vector<std::string> topics();

  // Ends all open batches, so that the loop takes them now. What wait_for_flush() waits for is everything up to here.
  std::uint64_t begin_flush();
  bool wait_for_flush(std::uint64_t flush, Milliseconds limit);
  std::size_t waiting();
  // Nothing more is taken.
  void close();

  // -- The loop's side.
  // What is full, or has lingered by `now`; `producer` may say that a partition is behind, and its batch goes on
  // growing. `next` is when to come again; never() when the loop will be told.
  GatheredBatches take(Instant now, const client::Producer& producer, Instant& next);
  // After close(): what is still here ends as closed.
  void discard();
  bool acknowledges() const { return settings_->producer.acks != 0; }
  const ProducerSettings& settings() const { return *settings_; }

 private:
  friend class GatheredBatch;

  struct Slot {                           // of one partition
    std::shared_ptr<GatheredBatch> open;  // null when nothing waits
    std::size_t under_way = 0;            // batches that the loop has, or may take
  };
  struct Line {  // of one topic
    std::string topic;
    std::vector<Slot> slots;  // by partition
    client::StickyPartitioner sticky;
    std::uint32_t turn = 0;
  };
  struct TextHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>{}(text); }
  };

  Line* line_of(std::string_view topic);
  std::int32_t choose_partition(Line& line, const Record& record, std::size_t bytes);
  std::size_t batch_bytes_max(const Slot& slot) const;
  void finish(Slot& slot);
  void ended(const GatheredBatch& batch);

  const ProducerSettings* settings_;
  std::mutex mutex_;
  std::condition_variable memory_freed_;
  std::condition_variable batches_ended_;
  Random random_;
  std::unordered_map<std::string, std::unique_ptr<Line>, TextHash, std::equal_to<>> lines_;
  Line* last_line_ = nullptr;
  std::deque<std::shared_ptr<GatheredBatch>> lingering_;  // open, and some that are finished, by age
  GatheredBatches finished_;
  std::map<std::uint64_t, std::size_t> under_way_;  // batches by the flush that waits for them
  std::uint64_t flush_ = 0;
  std::size_t records_ = 0;
  std::size_t memory_bytes_ = 0;
  std::size_t waiters_ = 0;
  bool told_ = false;  // the loop has been told, or comes by itself
  bool closed_ = false;
};

}  // namespace highwater::kafka
