#include "client/producer/record_accumulator.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "common/foundation/base/reader_share.h"

namespace highwater::client {
namespace {

constexpr std::size_t callback_bytes = 32;  // charged for each record beside its own bytes
constexpr std::int32_t unchecked_partitions_max = 100'000;
// A response normally causes the next drain sooner.
constexpr Duration blocked_batch_interval = Duration::from_ms(50);
constexpr std::size_t pressure_check_bytes = 64 << 10;

// Near a service's memory limit, its producers wait for their acknowledgements sooner.
std::size_t memory_under_pressure(std::size_t configured) {
  const MemoryGauge& gauge = service_gauge();
  if (!gauge.has_reached(MemoryPressure::shrink_caches)) return configured;
  return std::min<std::size_t>(configured, gauge.has_reached(MemoryPressure::throttle) ? 256 << 10 : 2 << 20);
}

}  // namespace

RecordAccumulator::RecordAccumulator(const BatchLimits& limits, Partitioning partitioning, std::uint64_t seed,
                                     Hooks hooks)
    : limits_(limits), partitioning_(partitioning), hooks_(std::move(hooks)), random_(seed) {}

RecordAccumulator::Topic* RecordAccumulator::find_topic(std::string_view name) {
  if (last_topic_ != nullptr && last_topic_->name == name) return last_topic_;
  const auto found = topics_.find(name);
  if (found == topics_.end()) return nullptr;
  last_topic_ = &found->second;
  return last_topic_;
}

RecordAccumulator::Topic& RecordAccumulator::ensure_topic(std::string_view name) {
  if (Topic* const known = find_topic(name)) return *known;
  const auto added =
      topics_.emplace(name, Topic{{}, StickyPartitioner(limits_.bytes_max), limits_.record_bytes_max}).first;
  added->second.name = added->first;
  return added->second;
}

std::int32_t RecordAccumulator::choose_partition(Topic& topic, const records::NewRecord& record, std::size_t bytes) {
  if (partitioning_ == Partitioning::by_key && record.key.present)
    return partition_of_key(record.key.bytes, topic.partition_count);
  if (partitioning_ == Partitioning::round_robin) return topic.available[topic.round_robin++ % topic.available.size()];
  const std::int32_t choice = topic.sticky.next(bytes, static_cast<std::int32_t>(topic.available.size()), random_);
  return topic.available[static_cast<std::size_t>(choice)];
}

Appended RecordAccumulator::append_locked(const Destination& to, const records::NewRecord& record,
                                          ProducerBatch*& batch) {
  if (closed_) return Appended::closed;
  if (sealed_) return Appended::sealed;
  const std::size_t bytes = records::GrowingBatch::size_max(record);
  const std::size_t limited = limits_.limits_payload_only ? record.key.bytes.size() + record.value.bytes.size() : bytes;
  if (records::batch_header_size + limited > limits_.record_bytes_max || bytes > INT32_MAX) return Appended::too_large;
  const bool unchecked = to.unchecked && to.partition.has_value();
  Topic* const topic = unchecked ? &ensure_topic(to.topic) : find_topic(to.topic);
  if (topic == nullptr || (!unchecked && topic->partition_count == 0)) return Appended::unknown_topic;
  if (to.can_wait && !topic->last_used) return Appended::unknown_topic;
  const bool checks_pressure = memory_bytes_ % pressure_check_bytes + bytes + callback_bytes >= pressure_check_bytes;
  const std::size_t memory_max = checks_pressure ? memory_under_pressure(limits_.memory_bytes) : limits_.memory_bytes;
  if (memory_bytes_ > 0 && memory_bytes_ + bytes > memory_max) return Appended::no_memory;
  const std::int32_t index = to.partition ? *to.partition : choose_partition(*topic, record, bytes);
  if (index < 0 || index >= (unchecked ? unchecked_partitions_max : topic->partition_count))
    return Appended::no_partition;
  const auto position = static_cast<std::size_t>(index);
  if (unchecked && position >= topic->partitions.size()) topic->partitions.resize(position + 1);

  Partition& partition = topic->partitions[position];
  if (partition.open != nullptr && partition.open->records.size() + bytes > batch_bytes_max(*topic, partition))
    close_batch(partition);
  if (partition.open == nullptr) open_batch(*topic, index);
  batch = partition.open.get();
  batch->records.append(record);
  batch->memory_bytes += bytes + callback_bytes;
  memory_bytes_ += bytes + callback_bytes;
  ++incomplete_records_;
  if (batch->records.size() >= batch_bytes_max(*topic, partition) ||
      std::cmp_greater_equal(batch->count(), limits_.records_max))
    close_batch(partition);

  const bool due_earlier = !ready_.empty() || (batch->count() == 1 && batch->created + limits_.linger < next_drain_);
  return due_earlier && !std::exchange(wake_requested_, true) ? Appended::accepted_wake_producer : Appended::accepted;
}

std::size_t RecordAccumulator::batch_bytes_max(const Topic& topic, const Partition& partition) const {
  const bool busy = partition.incomplete_batches >= 2;
  return std::min(topic.batch_bytes_max,
                  busy ? std::max(limits_.bytes_max, limits_.busy_bytes_max) : limits_.bytes_max);
}

void RecordAccumulator::open_batch(Topic& topic, std::int32_t index) {
  Partition& partition = topic.partitions[static_cast<std::size_t>(index)];
  partition.open = std::make_shared<ProducerBatch>();
  ProducerBatch& batch = *partition.open;
  batch.topic = topic.name;
  batch.partition = index;
  batch.records = records::GrowingBatch(limits_.bytes_max);
  batch.created = hooks_.now();
  topic.last_used = batch.created;
  batch.flush_generation = flush_generation_;
  ++incomplete_batches_[flush_generation_];
  partition.lingering = lingering_.insert(lingering_.end(), &partition);
}

void RecordAccumulator::close_batch(Partition& partition) {
  partition.open->uncompressed_bytes = partition.open->records.size();
  ready_.push_back(std::exchange(partition.open, nullptr));
  lingering_.erase(partition.lingering);
  ++partition.incomplete_batches;
}

bool RecordAccumulator::has_memory(std::size_t record_bytes) {
  const std::lock_guard lock(mutex_);
  const std::size_t memory_max = memory_under_pressure(limits_.memory_bytes);
  if (closed_ || memory_bytes_ == 0 ||
      (memory_bytes_ <= memory_max / 4 * 3 && memory_bytes_ + record_bytes <= memory_max))
    return true;
  memory_wanted_ = true;
  return false;
}

std::uint64_t RecordAccumulator::begin_flush() {
  const std::lock_guard lock(mutex_);
  while (!lingering_.empty()) close_batch(*lingering_.front());
  return flush_generation_++;
}

bool RecordAccumulator::is_flushed(std::uint64_t generation) const {
  const std::lock_guard lock(mutex_);
  return incomplete_batches_.empty() || incomplete_batches_.begin()->first > generation;
}

std::size_t RecordAccumulator::incomplete_records() const {
  const std::lock_guard lock(mutex_);
  return incomplete_records_;
}

void RecordAccumulator::close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }
  if (hooks_.on_progress) hooks_.on_progress();
}

bool RecordAccumulator::is_closed() const {
  const std::lock_guard lock(mutex_);
  return closed_;
}

void RecordAccumulator::set_partitions(std::string_view name, std::int32_t count, std::vector<std::int32_t> available) {
  const auto size = static_cast<std::size_t>(count);
  if (available.empty()) {
    available.resize(size);
    std::iota(available.begin(), available.end(), 0);
  }
  const std::lock_guard lock(mutex_);
  Topic& topic = ensure_topic(name);
  if (!topic.last_used) topic.last_used = hooks_.now();
  topic.partition_count = count;
  topic.available = std::move(available);
  if (size > topic.partitions.size()) topic.partitions.resize(size);
}

std::vector<std::string> RecordAccumulator::topics() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  names.reserve(topics_.size());
  for (const auto& [name, topic] : topics_)
    if (topic.last_used) names.push_back(name);
  return names;
}

std::vector<std::string> RecordAccumulator::expire_topics(Duration idle_max) {
  const auto has_batches = [](const Partition& each) { return each.open != nullptr || each.incomplete_batches > 0; };
  const Instant now = hooks_.now();
  const std::lock_guard lock(mutex_);
  std::vector<std::string> expired;
  for (auto& [name, topic] : topics_) {
    if (!topic.last_used || now - *topic.last_used < idle_max || std::ranges::any_of(topic.partitions, has_batches))
      continue;
    topic.last_used.reset();
    expired.push_back(name);
  }
  return expired;
}

bool RecordAccumulator::try_seal() {
  const std::lock_guard lock(mutex_);
  sealed_ = incomplete_records_ == 0;
  return sealed_;
}

void RecordAccumulator::unseal() {
  const std::lock_guard lock(mutex_);
  sealed_ = false;
}

RecordAccumulator::Drained RecordAccumulator::drain(Instant now,
                                                    const std::function<bool(const ProducerBatch&)>& is_blocked) {
  const std::lock_guard lock(mutex_);
  wake_requested_ = false;
  next_drain_ = Instant::never();
  for (auto each = lingering_.begin(); each != lingering_.end();) {
    Partition& partition = **each++;
    // Lingering is pointless while no record can be added.
    if (const Instant due = partition.open->created + limits_.linger; due > now && !memory_wanted_) {
      next_drain_ = std::min(next_drain_, due);
      break;
    }
    if (is_blocked(*partition.open)) {
      next_drain_ = now + blocked_batch_interval;
    } else {
      close_batch(partition);
    }
  }
  return {std::exchange(ready_, {}), next_drain_};
}

void RecordAccumulator::note_split(const ProducerBatch& batch) {
  const std::lock_guard lock(mutex_);
  Topic& topic = ensure_topic(batch.topic);
  topic.batch_bytes_max = std::min(topic.batch_bytes_max, batch.uncompressed_bytes / 2);
  ++topic.partitions[static_cast<std::size_t>(batch.partition)].incomplete_batches;
  ++incomplete_batches_[batch.flush_generation];
}

void RecordAccumulator::complete(ProducerBatch& batch, const DeliveryReport& report) {
  if (const auto callbacks = std::exchange(batch.callbacks, nullptr))
    callbacks->complete(batch.first_callback, batch.count(), report);
  bool progress = false;
  {
    const std::lock_guard lock(mutex_);
    incomplete_records_ -= static_cast<std::size_t>(batch.count());
    memory_bytes_ -= batch.memory_bytes;
    --ensure_topic(batch.topic).partitions[static_cast<std::size_t>(batch.partition)].incomplete_batches;
    if (quarter_is_free()) progress = std::exchange(memory_wanted_, false);
    const auto generation = incomplete_batches_.find(batch.flush_generation);
    if (--generation->second == 0) {
      incomplete_batches_.erase(generation);
      progress = true;
    }
  }
  if (progress && hooks_.on_progress) hooks_.on_progress();
}

}  // namespace highwater::client
