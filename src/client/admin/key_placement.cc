#include "client/admin/key_placement.h"

#include <algorithm>
#include <utility>

#include "client/admin/copies.h"
#include "client/admin/offsets.h"
#include "client/admin/timed_calls.h"
#include "client/admin/topics.h"
#include "client/consumer/list_offsets.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::client::admin {
namespace {

constexpr std::size_t convincing_keys = 8;
constexpr std::size_t sampled_partitions = 16;
constexpr Offset sampled_offsets = 500;
constexpr std::int32_t sampled_bytes = 128 << 10;
constexpr records::ReadLimits sample_limits{.record_max = 16 << 20, .output_max = 16 << 20};
constexpr Duration sampling_time_max = Duration::from_seconds(5);

void add_keys(ByteView batches, std::int32_t partition, KeyPlacement& placement) {
  records::for_each_batch(batches, [&](const records::RawBatch& batch) {
    if (!batch.has_header() || batch.view().is_control()) return;
    records::RecordReader reader(batch.view(), sample_limits);
    for (auto record = reader.next(); record && *record; record = reader.next())
      placement.add(as_text((*record)->key.bytes), partition);
  });
}

io::Task<void> sample_partition(Client client, Partition partition, Uuid topic_id, Offset from,
                                KeyPlacement& placement) {
  const auto batches = co_await fetch_batches(client, partition, topic_id, from, sampled_bytes);
  if (batches) add_keys(batches->view(), partition.index, placement);
}

io::Task<io::Done> sample_topic(Client client, std::string name, KeyPlacement& placement) {
  const TopicNames names{name};
  const auto metadata = co_await fetch_metadata(client, names);
  if (!metadata) co_return {};
  const Result<TopicDescription>& topic = metadata->topics.at(name);
  if (!topic || topic->partitions.size() < 2) co_return {};
  placement = KeyPlacement(static_cast<std::int32_t>(topic->partitions.size()));
  Partitions partitions;
  for (const PartitionDescription& partition : topic->partitions) partitions.insert({name, partition.index});
  const auto starts = co_await list_offsets(client, partitions, earliest_timestamp, Leaderless::fail);
  const auto ends = co_await list_offsets(client, partitions, latest_timestamp, Leaderless::fail);
  io::TaskGroup running(client.cluster->reactor().ready());
  for (const auto& [partition, end] : ends) {
    const Result<Offset>& start = starts.at(partition);
    if (start && end && *start >= 0 && *start < *end && running.size() < sampled_partitions)
      running.spawn(
          sample_partition(client, partition, topic->id, std::max(*start, *end - sampled_offsets), placement));
  }
  co_await running.drained();
  co_return {};
}

}  // namespace

void KeyPlacement::add(std::string_view key, std::int32_t partition) {
  if (key.empty()) return;  // librdkafka places an empty key at random
  guess_.note(key, partition, partitions_);
  if (keys_.size() < convincing_keys) keys_.emplace(key);
}

std::optional<std::int32_t> KeyPlacement::partition_of(std::string_view key) const {
  if (keys_.size() < convincing_keys && !keys_.contains(key)) return std::nullopt;
  return guess_.foreign_partition(key, partitions_);
}

std::string_view KeyPlacement::warning() const {
  if (guess_.may_be_one()) return {};
  return "No known partitioner explains which partitions this topic's keys are in, so older records of a key may be in "
         "another partition. To replace or delete those records, specify their partition explicitly.";
}

io::Task<KeyPlacement> sample_key_placement(Client client, std::string topic) {
  KeyPlacement placement;
  io::Done done;
  TimedCalls calls(client.cluster->reactor());
  calls.add(sample_topic(client, std::move(topic), placement), done);
  co_await calls.wait(sampling_time_max);
  co_return placement;
}

}  // namespace highwater::client::admin
