#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "broker/node/monitoring/node_metrics.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node::monitoring {
namespace {

// An empty `state` counts all groups of the type.
std::size_t count_groups(const Snapshot& node, const std::string& type, std::string_view state = {}) {
  std::size_t total = 0;
  if (const auto states = node.groups_by_state.find(type); states != node.groups_by_state.end())
    for (const auto& [name, groups] : states->second) total += state.empty() || name == state ? groups : 0;
  return total;
}

void write_group_protocols(const Snapshot& node, Report& out) {
  const std::string prefix = "kafka_server_group_coordinator_metrics_";
  metrics::Family& all = out.gauge(prefix + "group_count", "Groups that this broker coordinates.");
  for (const char* type : {"classic", "consumer", "share", "streams"})
    all.add(metrics::Labels{{"protocol", type}}, count_groups(node, type));
  out.gauge(prefix + "offset_count", "Committed offsets of the groups that this broker coordinates.")
      .add(node.committed_offsets);
  metrics::Family& classic = out.gauge(prefix + "classic_group_count", "Classic groups by state.");
  for (const char* state : {"Empty", "PreparingRebalance", "CompletingRebalance", "Stable"})
    classic.add(metrics::Labels{{"state", state}}, count_groups(node, "classic", state));
  metrics::Family& consumer = out.gauge(prefix + "consumer_group_count", "Consumer groups by state.");
  for (const char* state : {"Empty", "Assigning", "Reconciling", "Stable"})
    consumer.add(metrics::Labels{{"state", state}}, count_groups(node, "consumer", state));
  metrics::Family& share = out.gauge(prefix + "share_group_count", "Share groups by state.");
  for (const char* state : {"Empty", "Stable"})
    share.add(metrics::Labels{{"state", state}}, count_groups(node, "share", state));
  metrics::Family& streams = out.gauge(prefix + "streams_group_count", "Streams groups by state.");
  for (const char* state : {"Empty", "NotReady", "Assigning", "Reconciling", "Stable"})
    streams.add(metrics::Labels{{"state", state}}, count_groups(node, "streams", state));
  const std::string rebalances = out.name("_group_rebalance_count_total", "_group_rebalance_count");
  out.counter(prefix + "share" + rebalances, "Rebalances (group epoch increments) of share groups.")
      .add(node.share_rebalances);
  out.counter(prefix + "streams" + rebalances, "Rebalances (group epoch increments) of streams groups.")
      .add(node.streams_rebalances);
  out.counter(prefix + "consumer" + rebalances, "Rebalances (group epoch increments) of consumer groups.")
      .add(node.consumer_rebalances);
  out.counter(prefix + "group_completed_rebalance_count" + out.name("_total", ""),
              "Completed rebalances of classic groups.")
      .add(node.classic_rebalances);
}

void write_group_states(const Snapshot& node, Report& out) {
  const auto count = [&](std::string_view state) {
    return count_groups(node, "classic", state) + count_groups(node, "consumer", state);
  };
  const std::string prefix = "kafka_coordinator_group_groupmetadatamanager_numgroups";
  out.gauge(prefix, "Classic and consumer groups that this broker coordinates.").add(count({}));
  out.gauge("kafka_coordinator_group_groupmetadatamanager_numoffsets", "Committed offsets.")
      .add(node.committed_offsets);
  out.gauge(prefix + "empty", "Groups without members.").add(count("Empty"));
  out.gauge(prefix + "stable", "Stable groups.").add(count("Stable"));
  out.gauge(prefix + "preparingrebalance", "Groups in state PreparingRebalance or Assigning.")
      .add(count("PreparingRebalance") + count("Assigning"));
  out.gauge(prefix + "completingrebalance", "Groups in state CompletingRebalance or Reconciling.")
      .add(count("CompletingRebalance") + count("Reconciling"));
}

// Calls `visit` with the labels of each group's topic that exists, its offsets and its id.
void each_topic(const Snapshot& node, const auto& visit) {
  for (const GroupSample& group : node.groups) {
    const metrics::Labels labels{{"consumergroup", group.id}};
    for (const GroupSample::Topic& topic : group.topics)
      if (const metadata::TopicImage* known = node.image->find_topic(topic.name))
        visit(labels.with("topic", topic.name), topic.committed, known->id);
  }
}

std::optional<Offset> if_known(Offset offset) { return offset >= 0 ? std::optional(offset) : std::nullopt; }

// Only a group that subscribes has a partition without a commit here, so its kind makes no difference.
std::optional<Offset> lag_of(const Snapshot& node, const TopicPartition& partition, Offset committed) {
  const auto log = node.end_offsets.find(partition);
  if (log == node.end_offsets.end()) return std::nullopt;
  const api::unread::Position position{if_known(committed), if_known(log->second.start), if_known(log->second.end)};
  return api::unread::count(position, api::unread::GroupKind::subscribed).unread;
}

// `value` takes a partition and its committed offset, and returns an optional.
auto for_each_offset(const Snapshot& node, auto value) {
  return [&node, value = std::move(value)](SampleStream& out) {
    each_topic(node, [&](const metrics::Labels& labels, const auto& offsets, const Uuid& topic) {
      for (const auto& [index, committed] : offsets)
        if (const auto known = value(TopicPartition{topic, index}, committed))
          out.add(labels.with("partition", std::to_string(index)), *known);
    });
  };
}

// A sum is left out unless all of its values are known.
auto summed_by_topic(const Snapshot& node, auto value) {
  return [&node, value](SampleStream& out) {
    each_topic(node, [&](const metrics::Labels& labels, const auto& offsets, const Uuid& topic) {
      double sum = 0;
      for (const auto& [index, committed] : offsets) {
        const std::optional<Offset> known = value(TopicPartition{topic, index}, committed);
        if (!known) return;
        sum += static_cast<double>(*known);
      }
      if (!offsets.empty()) out.add(labels, sum);
    });
  };
}

// The histories are copied, because the next scrape changes them while this one is sent.
void write_lags(const Snapshot& node, const OffsetHistories& histories, Report& out) {
  const auto offset = [](const TopicPartition&, Offset committed) { return if_known(committed); };
  const auto offset_or_zero = [](const TopicPartition&, Offset committed) {
    return std::optional(std::max<Offset>(committed, 0));
  };
  const auto lag = [&node](const TopicPartition& partition, Offset committed) {
    return lag_of(node, partition, committed);
  };
  auto age = [&node, lag, histories](const TopicPartition& partition, Offset committed) {
    return lag(partition, committed).transform([&](Offset) {
      const Offset first_unread = std::max(committed, node.end_offsets.at(partition).start);
      return std::round(1000 * histories.at(partition).age_seconds(first_unread)) / 1000;
    });
  };
  out.stream_gauge("kafka_consumergroup_members", "Members of a group.", [&node](SampleStream& members) {
    for (const GroupSample& group : node.groups) members.add({{"consumergroup", group.id}}, group.members);
  });
  out.stream_gauge("kafka_consumergroup_current_offset_sum",
                   "A group's committed offsets, summed over a topic's partitions.",
                   summed_by_topic(node, offset_or_zero));
  out.stream_gauge("kafka_consumergroup_lag_sum",
                   "A group's lag, summed over a topic's partitions; reported only if every partition's lag is known.",
                   summed_by_topic(node, lag));
  out.stream_gauge("kafka_consumergroup_current_offset", "The committed offset.", for_each_offset(node, offset));
  out.stream_gauge("kafka_consumergroup_lag",
                   "Offsets that a group has yet to read: from its commit, or from the log's start if there is none.",
                   for_each_offset(node, lag));
  out.stream_gauge("highwater_consumergroup_lag_seconds",
                   "Estimated time since the oldest uncommitted record was written.",
                   for_each_offset(node, std::move(age)));
  std::size_t unknown = 0;
  each_topic(node, [&](const metrics::Labels&, const auto& offsets, const Uuid& topic) {
    for (const auto& [index, committed] : offsets) unknown += lag({topic, index}, committed) ? 0U : 1U;
  });
  out.gauge("highwater_consumergroup_unknown_lags",
            "Partitions of groups whose lag is unknown because no leader returned their offsets.")
      .add(unknown);
}

}  // namespace

void write_group_metrics(const Snapshot& node, OffsetHistories& histories, Instant now, Report& out) {
  std::erase_if(histories, [&](const auto& entry) { return !node.end_offsets.contains(entry.first); });
  for (const auto& [id, log] : node.end_offsets)
    if (log.end >= 0) histories[id].observe(log.end, now);

  write_group_states(node, out);
  write_group_protocols(node, out);
  write_lags(node, histories, out);
  out.gauge("highwater_consumergroups_omitted", "Groups omitted because a scrape reached its size limit.")
      .add(node.omitted_groups);
  const metadata::TopicImage* offsets = node.image->find_topic(api::group_offsets_topic);
  out.gauge("highwater_group_partitions", "Partitions of __consumer_offsets in the cluster.")
      .add(offsets == nullptr ? 0 : offsets->partitions.size());
  out.gauge("highwater_group_partitions_loaded", "Partitions of __consumer_offsets whose groups this broker reports.")
      .add(node.loaded_group_partitions);
}

}  // namespace highwater::node::monitoring
