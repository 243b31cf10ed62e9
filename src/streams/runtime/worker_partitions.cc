// How a worker finds the new partitions of a source before they can change its results
// (docs/dev/decisions/0036-replacing-a-view.md).
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/internal/partition_counts.h"
#include "common/foundation/base/try.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t partition_check_ms = 200;
constexpr std::int64_t failed_partition_check_ms = 10'000;
constexpr int quiet_partition_checks = 10;

// What a partitioner has seen of the key.
NullableBytes partitioned_key(const kafka::Received& record, const TopicSpec& topic) {
  if (!record.key || record.key->size() < topic.key_suffix_bytes) return std::nullopt;
  return record.key->substr(0, record.key->size() - topic.key_suffix_bytes);
}

}  // namespace

// Otherwise the consumer returns to the start of these records.
bool Worker::may_take(const kafka::Records& records) {
  if (!instance_.plan.graph.ignores_outliers) return true;
  Result<std::string> grown = find_moved_keys(records);
  if (grown && grown->empty()) grown = find_grown_source();
  failed_partition_checks_ = grown ? 0 : failed_partition_checks_ + 1;
  if (grown && grown->empty()) return ok();
  kafka::Offsets starts;
  for_each_run(records, [&](const kafka::Partition& partition, std::span<const kafka::Received> run) {
    starts.emplace(partition, run.front().offset);
  });
  for (const auto& [partition, offset] : starts)
    ok(consumer_->seek_to(partition, {active_inputs_.at(partition).second->topic_id, offset}));
  if (grown) {
    checkpoint();
    return ok<void>(failure(Error::Kind::closed, fmt::format("Source topic '{}' has new partitions", *grown)));
  }
  next_poll_ = monotonic_ms() + partition_check_ms;
  if (failed_partition_checks_ == quiet_partition_checks)
    instance_.warn("Waiting for all brokers to respond, because a source topic may have new partitions. " +
                   grown.error().text);
  return false;
}

// The source whose records would leave state in the wrong task; empty if there is none.
Result<std::string> Worker::find_moved_keys(const kafka::Records& records) {
  std::map<std::size_t, std::vector<std::span<const kafka::Received>>> runs;
  for_each_run(records, [&](const kafka::Partition& partition, std::span<const kafka::Received> run) {
    const auto [owned, input] = active_inputs_.at(partition);
    const Subtopology& part = owned->shared->task->subtopology();
    const std::size_t topic = part.inputs[input->index];
    if (!input->is_internal && !part.stores.empty() && topics_.topics[topic].partitions > 1) runs[topic].push_back(run);
  });
  for (const auto& [topic, of_topic] : runs) {
    const ClusterTopic& known = topics_.topics[topic];
    const TopicSpec& spec = instance_.plan.graph.topics[topic];
    KeyPlacement& placement = key_placements_[topic];
    const auto may_have_moved = [&](const kafka::Received& record) {
      const NullableBytes key = partitioned_key(record, spec);
      return key && placement.may_have_moved(*key, record.partition, known.partitions);
    };
    const bool is_doubtful =
        std::ranges::any_of(of_topic, [&](const auto& run) { return std::ranges::any_of(run, may_have_moved); });
    if (is_doubtful) {
      HW_ASSIGN(const bool has_grown, has_grown_on_any_broker(known));
      if (has_grown) return known.name;
    }
    for (const std::span<const kafka::Received> run : of_topic) {
      placement.add_records(std::ssize(run));
      if (!is_doubtful) continue;
      for (const kafka::Received& record : run)
        if (const auto key = partitioned_key(record, spec)) placement.learn(*key, record.partition, known.partitions);
    }
  }
  return std::string();
}

Result<bool> Worker::has_grown_on_any_broker(const ClusterTopic& known) {
  if (!open_observer()) return std::unexpected(result_.error());
  HW_ASSIGN(const auto counts, kafka::count_partitions_on_brokers(observer_.value().with({.retries = 0}), known.name));
  return std::ranges::any_of(
      counts, [&](const kafka::PartitionCount& it) { return it.topic_id == known.id && it.count > known.partitions; });
}

// The group finds new partitions only after seconds, and by then event time would have passed their first records.
// The next worker makes its readers wait for them.
std::string Worker::find_grown_source() {
  if (obstacle_ || monotonic_ms() < next_partition_check_) return {};
  std::set<std::string> names;
  for (const auto& [partition, entry] : active_inputs_) {
    const std::size_t topic = entry.first->shared->task->subtopology().inputs[entry.second->index];
    // Such a topic has only the records of one application, whose cuts show a new partition in time.
    const bool has_own_writer = instance_.plan.graph.topics[topic].uncompacted_ms > 0 && entry.second->is_gated;
    if (!entry.second->is_internal && !has_own_writer) names.insert(partition.topic);
  }
  if (names.empty() || !open_observer()) return {};
  const Result<kafka::Metadata> found = observer_.value().describe_topics(names);
  next_partition_check_ = monotonic_ms() + (found ? partition_check_ms : failed_partition_check_ms);
  for (const ClusterTopic& known : topics_.topics) {
    if (!found || !found->topics.contains(known.name)) continue;
    const Result<kafka::TopicFacts>& facts = found->topics.at(known.name);
    if (facts && facts->id == known.id && std::ssize(facts->partitions) > known.partitions) return known.name;
  }
  return {};
}

}  // namespace highwater::streams
