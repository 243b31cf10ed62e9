#include "broker/machines/group/streams_topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "broker/machines/group/limits.h"
#include "common/foundation/base/counted_value.h"

namespace highwater::group {
namespace {

using Subtopology = StreamsTopology::Subtopology;
using InternalTopic = messages::StreamsGroupTopologyValue::TopicInfo;
using PartitionCounts = std::map<std::string, std::int32_t, std::less<>>;

std::vector<InternalTopic> internal_topics(const std::vector<messages::StreamsGroupHeartbeatRequest::TopicInfo>& sent) {
  std::vector<InternalTopic> topics;
  for (const auto& topic : sent) {
    topics.push_back({topic.name, topic.partitions, topic.replication_factor, {}});
    for (const auto& config : topic.topic_configs) topics.back().topic_configs.push_back({config.key, config.value});
  }
  return topics;
}

std::string some_names(const std::set<std::string_view>& names) {
  constexpr std::ptrdiff_t shown = 3;
  const std::ptrdiff_t rest = std::ssize(names) - shown;
  if (rest <= 0) return fmt::format("{}", fmt::join(names, ", "));
  return fmt::format("{} and {} additional topics", fmt::join(names.begin(), std::next(names.begin(), shown), ", "),
                     rest);
}

// Empty if the subtopology is well-formed.
std::string subtopology_defect(const Subtopology& subtopology) {
  const std::string_view id = subtopology.subtopology_id.view();
  if (id.size() > subtopology_id_bytes_max)
    return fmt::format("A subtopology id is longer than {} bytes.", subtopology_id_bytes_max);
  const auto all_below = [](const std::vector<std::int16_t>& indexes, std::size_t size) {
    return std::ranges::all_of(indexes,
                               [size](std::int16_t index) { return index >= 0 && std::cmp_less(index, size); });
  };
  for (const auto& group : subtopology.copartition_groups)
    if (!all_below(group.source_topics, subtopology.source_topics.size()) ||
        !all_below(group.repartition_source_topics, subtopology.repartition_source_topics.size()))
      return fmt::format("A copartition group of subtopology {} has an invalid topic index.", id);
  for (const InternalTopic& topic : subtopology.repartition_source_topics)
    if (topic.partitions < 0)
      return fmt::format("A repartition topic of subtopology {} has a negative number of partitions.", id);
  return {};
}

std::string topology_defect(const messages::StreamsGroupTopologyValue& topology) {
  if (topology.epoch < 0) return "Topology epoch must be non-negative.";
  if (topology.subtopologies.size() > subtopologies_max)
    return fmt::format("The topology has more than {} subtopologies.", subtopologies_max);
  for (const Subtopology& subtopology : topology.subtopologies)
    if (std::string defect = subtopology_defect(subtopology); !defect.empty()) return defect;
  const auto twice = std::ranges::adjacent_find(topology.subtopologies, {}, &Subtopology::subtopology_id);
  if (twice == topology.subtopologies.end()) return {};
  return fmt::format("The subtopology id {} is used twice.", twice->subtopology_id.view());
}

// Each step returns false after it has set either `result.problem` or `defect`. The partition counts must be the ones
// that Kafka decides, or a group would not be ready after a move between the two.
class TopologyConfigurator {
 public:
  TopologyConfigurator(const StreamsTopology& topology, const metadata::MetadataImage& image)
      : all_(topology.value.subtopologies), image_(image) {}

  void run() {
    if (find_sources() && size_repartition_topics() && copartition() && size_changelogs() && find_internal_topics())
      count_tasks();
  }

  ConfiguredTopology result;
  std::string defect;

 private:
  bool not_ready(StreamsStatus status, std::string detail) {
    result.problem = {status, std::move(detail)};
    return false;
  }
  bool invalid(std::string message) {
    defect = std::move(message);
    return false;
  }

  std::int32_t existing(std::string_view name) const {
    const metadata::TopicImage* topic = image_.find_topic(name);
    return topic == nullptr ? 0 : static_cast<std::int32_t>(topic->partitions.size());
  }
  std::int32_t decided(std::string_view name) const {
    const auto found = result.internal_partitions.find(name);
    return found == result.internal_partitions.end() ? 0 : found->second;
  }
  std::int32_t partitions(std::string_view name) const { return existing(name) > 0 ? existing(name) : decided(name); }

  std::int32_t widest_source(const Subtopology& subtopology) const {
    std::int32_t widest = 0;
    for (const wire::Text& name : subtopology.source_topics) widest = std::max(widest, existing(name.view()));
    return widest;
  }
  std::int32_t task_count(const Subtopology& subtopology) const {
    std::int32_t widest = widest_source(subtopology);
    for (const InternalTopic& topic : subtopology.repartition_source_topics)
      widest = std::max(widest, partitions(topic.name.view()));
    return widest;
  }

  bool find_sources() {
    std::set<std::string_view> missing;
    for (const Subtopology& subtopology : all_)
      for (const wire::Text& name : subtopology.source_topics)
        if (image_.find_topic(name.view()) == nullptr) missing.insert(name.view());
    return missing.empty() || not_ready(StreamsStatus::missing_source_topics,
                                        fmt::format("Source topics {} are missing.", some_names(missing)));
  }

  // A repartition topic is as wide as the widest known input of its first writer. Kafka makes passes over all
  // subtopologies; `due` holds the (pass, index) of only those visits that can decide something.
  void propagate_partition_counts() {
    std::map<std::string_view, std::vector<std::size_t>> readers;
    std::set<std::pair<std::size_t, std::size_t>> due;
    for (std::size_t i = 0; i < all_.size(); ++i) {
      due.emplace(0, i);
      for (const InternalTopic& topic : all_[i].repartition_source_topics) readers[topic.name.view()].push_back(i);
    }
    std::vector<bool> is_done(all_.size());
    while (!due.empty()) {
      const auto [pass, i] = due.extract(due.begin()).value();
      if (is_done[i]) continue;
      std::int32_t widest = widest_source(all_[i]);
      for (const InternalTopic& topic : all_[i].repartition_source_topics)
        widest = std::max(widest, decided(topic.name.view()));
      if (widest == 0) continue;
      is_done[i] = true;
      for (const wire::Text& sink : all_[i].repartition_sink_topics)
        if (result.internal_partitions.try_emplace(sink.str(), widest).second)
          for (const std::size_t reader : readers[sink.view()]) due.emplace(reader > i ? pass : pass + 1, reader);
    }
  }

  bool size_repartition_topics() {
    for (const Subtopology& subtopology : all_)
      for (const InternalTopic& topic : subtopology.repartition_source_topics) {
        repartition_.insert(topic.name.view());
        if (topic.partitions == 0) continue;
        fixed_.insert(topic.name.view());
        result.internal_partitions[topic.name.str()] = topic.partitions;
      }
    propagate_partition_counts();
    for (const Subtopology& subtopology : all_)
      for (const wire::Text& sink : subtopology.repartition_sink_topics)
        if (decided(sink.view()) == 0)
          return invalid(
              "Failed to compute number of partitions for all repartition topics. There may be loops in the topology "
              "that cannot be resolved.");
    for (const std::string_view name : repartition_)
      if (decided(name) == 0)
        return invalid(
            "Failed to compute number of partitions for all repartition topics, because a repartition source topic is "
            "never used as a sink topic.");
    return true;
  }

  bool copartition() {
    std::set<std::int32_t> fixed_counts;
    for (const std::string_view name : fixed_)
      if (fixed_counts.size() < 2) fixed_counts.insert(partitions(name));  // two are already a conflict
    for (const Subtopology& subtopology : all_)
      for (const auto& group : subtopology.copartition_groups) {
        PartitionCounts internal, external;
        const auto add = [&](const wire::Text& name) {
          (repartition_.contains(name.view()) ? internal : external)[name.str()] = partitions(name.view());
        };
        for (const std::int16_t i : group.source_topics) add(subtopology.source_topics[static_cast<std::size_t>(i)]);
        for (const std::int16_t i : group.repartition_source_topics)
          add(subtopology.repartition_source_topics[static_cast<std::size_t>(i)].name);
        if (!align(internal, external, fixed_counts)) return false;
      }
    return true;
  }

  // Source topics set the count; else, as in Kafka, the fixed repartition topics of the whole topology; else the
  // widest.
  bool align(const PartitionCounts& internal, const PartitionCounts& external, std::set<std::int32_t> counts) {
    if (internal.empty() && external.empty()) return true;
    if (!external.empty()) counts.clear();
    for (const auto& [name, count] : external) counts.insert(count);
    if (counts.size() > 1) return differently_partitioned(external.empty() ? internal : external);
    const std::int32_t wanted =
        counts.empty() ? std::ranges::max_element(internal, {}, &PartitionCounts::value_type::second)->second
                       : *counts.begin();
    for (const auto& [name, count] : internal) {
      if (fixed_.contains(name) && count != wanted)
        return not_ready(StreamsStatus::incorrectly_partitioned_topics,
                         fmt::format("Number of partitions [{}] of repartition topic [{}] doesn't match number of "
                                     "partitions [{}] of the source topic.",
                                     count, name, wanted));
      result.internal_partitions[name] = wanted;
    }
    return true;
  }

  bool differently_partitioned(const PartitionCounts& counts) {
    constexpr std::size_t shown_max = 50;  // a status must fit into a protocol string
    std::vector<std::string> shown;
    for (const auto& [name, count] : counts)
      if (shown.size() < shown_max) shown.push_back(fmt::format("{}={}", name, count));
    return not_ready(
        StreamsStatus::incorrectly_partitioned_topics,
        fmt::format("Following topics do not have the same number of partitions: [{{{}}}]", fmt::join(shown, ", ")));
  }

  bool size_changelogs() {
    for (const Subtopology& subtopology : all_) {
      const std::int32_t count = task_count(subtopology);
      if (count == 0)
        return invalid(fmt::format("No source topics found for subtopology {}", subtopology.subtopology_id.view()));
      for (const InternalTopic& topic : subtopology.state_changelog_topics)
        result.internal_partitions[topic.name.str()] = count;
    }
    return true;
  }

  void request_topic(const InternalTopic& topic, std::int32_t count) {
    auto& wanted = result.missing_topics.emplace_back();
    wanted.name = topic.name;
    wanted.num_partitions = count;
    wanted.replication_factor = topic.replication_factor == 0 ? std::int16_t{-1} : topic.replication_factor;
    for (const auto& config : topic.topic_configs) wanted.configs.push_back({config.key, config.value});
  }

  bool find_internal_topics() {
    std::set<std::string_view> missing;
    for (const Subtopology& subtopology : all_)
      for (const auto* topics : {&subtopology.repartition_source_topics, &subtopology.state_changelog_topics})
        for (const InternalTopic& topic : *topics) {
          const std::string_view name = topic.name.view();
          const std::int32_t expected = topic.partitions != 0 ? topic.partitions : decided(name);
          if (existing(name) == 0 && missing.insert(name).second) request_topic(topic, expected);
          if (existing(name) == 0 || existing(name) == expected) continue;
          result.missing_topics.clear();
          return not_ready(StreamsStatus::incorrectly_partitioned_topics,
                           fmt::format("Existing topic {} has different number of partitions: expected {}, found {}",
                                       name, expected, existing(name)));
        }
    return missing.empty() ||
           not_ready(StreamsStatus::missing_internal_topics, "Internal topics are missing: " + some_names(missing));
  }

  void count_tasks() {
    std::size_t total = 0;
    for (const Subtopology& subtopology : all_) {
      result.tasks.push_back(
          {subtopology.subtopology_id.str(), task_count(subtopology), !subtopology.state_changelog_topics.empty()});
      total += static_cast<std::size_t>(result.tasks.back().count);
    }
    if (total > streams_tasks_max) invalid(fmt::format("The topology has more than {} tasks.", streams_tasks_max));
  }

  std::span<const Subtopology> all_;
  const metadata::MetadataImage& image_;
  std::set<std::string_view> repartition_;
  std::set<std::string_view> fixed_;  // those for which the application sets the number of partitions
};

}  // namespace

StreamsTopology::StreamsTopology(messages::StreamsGroupTopologyValue stored) : value(std::move(stored)) {
  own(value);
  std::ranges::sort(value.subtopologies, {}, &Subtopology::subtopology_id);
  for (std::size_t i = 0; i < value.subtopologies.size(); ++i) {
    const Subtopology& subtopology = value.subtopologies[i];
    for (const wire::Text& name : subtopology.source_topics) topics[name.str()] = i;
    for (const InternalTopic& topic : subtopology.repartition_source_topics) topics[topic.name.str()] = i;
    for (const InternalTopic& topic : subtopology.state_changelog_topics) topics.try_emplace(topic.name.str());
  }
}

const Subtopology* StreamsTopology::find(std::string_view id) const {
  const auto found = std::ranges::lower_bound(value.subtopologies, id, {},
                                              [](const Subtopology& each) { return each.subtopology_id.view(); });
  return found != value.subtopologies.end() && found->subtopology_id.view() == id ? &*found : nullptr;
}

const Subtopology* StreamsTopology::reader_of(std::string_view topic) const {
  const auto found = topics.find(topic);
  return found != topics.end() && found->second ? &value.subtopologies[*found->second] : nullptr;
}

std::size_t StreamsTopology::heap_bytes() const {
  std::size_t bytes = heap_bytes_of(topics) + capacity_bytes(value.subtopologies);
  for (const Subtopology& one : value.subtopologies) {
    bytes += heap_bytes_of(one.subtopology_id, one.source_topics, one.source_topic_regex, one.repartition_sink_topics) +
             capacity_bytes(one.state_changelog_topics, one.repartition_source_topics, one.copartition_groups);
    for (const auto* infos : {&one.state_changelog_topics, &one.repartition_source_topics})
      for (const auto& info : *infos) {
        bytes += heap_bytes_of(info.name) + capacity_bytes(info.topic_configs);
        for (const auto& config : info.topic_configs) bytes += heap_bytes_of(config.key, config.value);
      }
    for (const auto& group : one.copartition_groups)
      bytes += heap_bytes_of(group.source_topics, group.source_topic_regex, group.repartition_source_topics);
  }
  return bytes;
}

std::size_t ConfiguredTopology::heap_bytes() const {
  std::size_t bytes = heap_bytes_of(internal_partitions) + capacity_bytes(tasks, missing_topics);
  if (problem) bytes += heap_bytes_of(problem->detail);
  for (const SubtopologyTasks& one : tasks) bytes += heap_bytes_of(one.id);
  for (const auto& topic : missing_topics) {
    bytes += heap_bytes_of(topic.name) + capacity_bytes(topic.configs);
    for (const auto& config : topic.configs) bytes += heap_bytes_of(config.name, config.value);
  }
  return bytes;
}

messages::StreamsGroupTopologyValue topology_value(const messages::StreamsGroupHeartbeatRequest::Topology& topology) {
  messages::StreamsGroupTopologyValue value;
  value.epoch = topology.epoch;
  for (const auto& sent : topology.subtopologies) {
    Subtopology& subtopology = value.subtopologies.emplace_back();
    subtopology.subtopology_id = sent.subtopology_id;
    subtopology.source_topics = sent.source_topics;
    subtopology.source_topic_regex = sent.source_topic_regex;
    subtopology.state_changelog_topics = internal_topics(sent.state_changelog_topics);
    subtopology.repartition_sink_topics = sent.repartition_sink_topics;
    subtopology.repartition_source_topics = internal_topics(sent.repartition_source_topics);
    for (const auto& group : sent.copartition_groups)
      subtopology.copartition_groups.push_back(
          {group.source_topics, group.source_topic_regex, group.repartition_source_topics});
  }
  return value;
}

std::expected<ConfiguredTopology, Refusal> configure_topology(const StreamsTopology& topology,
                                                              const metadata::MetadataImage& image) {
  TopologyConfigurator configurator(topology, image);
  configurator.defect = topology_defect(topology.value);
  if (configurator.defect.empty()) configurator.run();
  if (!configurator.defect.empty()) return refuse(api::ErrorCode::streams_invalid_topology, configurator.defect);
  return std::move(configurator.result);
}

}  // namespace highwater::group
