#include "sql/runtime/partitioner_sample.h"

#include <highwater/runtime.h>

#include <algorithm>
#include <set>

#include "client/internal/read_to_end.h"
#include "sql/runtime/cluster.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t sampled_records = 500;  // at each end of a partition
constexpr std::size_t followed_keys = 8;
constexpr kafka::Milliseconds sampling_limit{20'000};

struct KeySample {
  KeyPlacer placer;
  std::set<std::string> keys;
};

// Adds the keys from `from` on. Returns false if no partitioner explains them, or the records do not come.
bool add_sampled_keys(kafka::Consumer& consumer, const std::string& topic_id, const kafka::Offsets& from,
                      const kafka::Offsets& ends, KeySample& sample) {
  const auto count = static_cast<std::int32_t>(ends.size());
  kafka::TopicRead read{.time_limit = sampling_limit};
  for (const auto& [partition, offset] : from)
    read.ranges[partition] = {offset, std::min(offset + sampled_records, ends.at(partition)), topic_id};
  const auto done = kafka::read_to_end(consumer, read, [&](const kafka::Received& record) {
    if (!record.key) return kafka::AfterRecord::go_on;
    sample.placer.partitioner.note(*record.key, record.partition, count);
    if (sample.keys.size() < followed_keys) sample.keys.emplace(*record.key);
    return sample.placer.partitioner.may_be_one() ? kafka::AfterRecord::go_on : kafka::AfterRecord::stop;
  });
  return done && sample.placer.partitioner.may_be_one();
}

// Returns whether one partitioner explains the sampled keys.
bool take_sample(Clients& clients, const std::string& topic, KeySample& sample) {
  const auto facts = clients.admin().describe_topic(topic);
  SqlResult<kafka::Consumer> consumer = clients.open_consumer({{"fetch.max.wait.ms", "20"}});
  if (!facts || !consumer) return false;
  const kafka::Partitions partitions = all_partitions(topic, std::ssize(facts->partitions));
  const auto starts = consumer->offsets_for(partitions, kafka::earliest);
  const auto ends = consumer->offsets_for(partitions, kafka::latest);
  if (!starts || !ends || starts->size() != partitions.size() || ends->size() != partitions.size()) return false;
  kafka::Offsets tails;
  std::int64_t records = 0;
  for (const auto& [partition, end] : *ends) {
    records += end - starts->at(partition);
    if (end - sampled_records > starts->at(partition)) tails[partition] = end - sampled_records;
  }
  if (records == 0) return true;
  const kafka::BlockingScope blocking;
  sample.placer.partitions = static_cast<std::int32_t>(partitions.size());
  return add_sampled_keys(*consumer, facts->id, *starts, *ends, sample) &&
         add_sampled_keys(*consumer, facts->id, tails, *ends, sample);
}

}  // namespace

KeyPlacer sample_key_placer(Clients& clients, const std::string& topic) {
  KeySample sample;
  const bool is_known = take_sample(clients, topic, sample);
  return is_known && sample.keys.size() >= followed_keys ? sample.placer : KeyPlacer();
}

}  // namespace highwater::sql
