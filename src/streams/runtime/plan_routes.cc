#include "streams/runtime/plan_routes.h"

#include <algorithm>
#include <map>
#include <vector>

#include "streams/operators/serializer.h"

namespace highwater::streams {
namespace {

bool is_sink(const NodeSpec& node) { return node.topic && !node.parents.empty(); }

bool has_marked_parent(const NodeSpec& node, const std::vector<bool>& marks) {
  return std::ranges::any_of(node.parents, [&](NodeId parent) { return marks[std::to_underlying(parent)]; });
}

std::set<std::uint32_t> outputs_of(const Plan& plan, const TopicLayout& layout, std::size_t topic) {
  std::set<std::uint32_t> outputs;
  std::vector<bool> is_reached;
  for (const NodeSpec& node : plan.graph.nodes) {
    is_reached.push_back(node.parents.empty() ? node.topic == topic : has_marked_parent(node, is_reached));
    if (is_reached.back() && is_sink(node)) outputs.insert(name_hash(layout.topics[*node.topic].name));
  }
  return outputs;
}

// By node: the delay of the versions of a table without windows, since they were read or sorted.
struct VersionDelay {
  std::int64_t external = 0;
  bool is_sorted = false;
};

std::vector<VersionDelay> version_delays(const Plan& plan) {
  std::vector<VersionDelay> by_node;
  std::vector<VersionDelay> by_topic(plan.graph.topics.size());  // a repartition's sink precedes its source
  std::vector<std::int64_t> declared;                            // by node, until the first one with a store
  std::vector<std::int64_t> declared_by_topic(plan.graph.topics.size());
  for (const NodeSpec& node : plan.graph.nodes) {
    VersionDelay own;
    std::int64_t of_source = 0;
    if (node.topic && node.parents.empty()) {
      const TopicSpec& topic = plan.graph.topics[*node.topic];
      if (topic.is_internal) own = by_topic[*node.topic];
      of_source = topic.is_internal ? declared_by_topic[*node.topic] : node.lateness.disorder.count();
    }
    for (const NodeId parent : node.parents) {
      const VersionDelay& before = by_node[std::to_underlying(parent)];
      own = {std::max(own.external, before.external), own.is_sorted || before.is_sorted};
      of_source = std::max(of_source, declared[std::to_underlying(parent)]);
    }
    if (node.kind == "table" && node.optional_store.format.window == KeyWindow::none)
      own.external = std::max(own.external, of_source);
    if (node.closes_windows) own = {.is_sorted = node.kind == "sort"};
    if (!node.stores.empty() || !node.lookups.empty()) of_source = 0;
    if (is_sink(node)) {
      by_topic[*node.topic] = own;
      declared_by_topic[*node.topic] = of_source;
    }
    by_node.push_back(own);
    declared.push_back(of_source);
  }
  return by_node;
}

// Whether its tasks get records from several inputs or writers, and keep state.
bool combines_inputs(const Plan& plan, const Subtopology& part) {
  return !part.stores.empty() && (part.inputs.size() > 1 || plan.graph.topics[part.inputs.front()].is_internal);
}

bool keeps_partitions(const Plan& plan, std::int32_t subtopology) {
  bool has_sink = false;
  for (const NodeSpec& node : plan.graph.nodes) {
    if (node.subtopology != subtopology || !is_sink(node)) continue;
    if (!plan.graph.topics[*node.topic].keeps_partitions) return false;
    has_sink = true;
  }
  return has_sink;
}

}  // namespace

Routes describe_routes(const Plan& plan, const TopicLayout& layout, const std::string& application,
                       const Writers& writers) {
  Routes routes;
  for (const auto& [index, part] : plan.subtopologies) {
    if (index == global_subtopology) continue;
    for (const std::size_t input : part.inputs) {
      const TopicSpec& spec = plan.graph.topics[input];
      const ClusterTopic& topic = layout.topics[input];
      if (topic.partitions == 0) continue;  // a missing source
      Route& route = routes[topic.name] = {index, topic.partitions, spec.is_internal,
                                           spec.is_internal ? spec.ordered_writer.has_value() : keeps_order(part),
                                           outputs_of(plan, layout, input)};
      std::set<std::string> own = writers.contains(topic.name) ? writers.at(topic.name) : std::set<std::string>();
      if (std::ranges::any_of(plan.graph.nodes, [&](const auto& node) { return is_sink(node) && node.topic == input; }))
        own.insert(application);
      route.writers = std::move(own);
      route.keeps_partitions = keeps_partitions(plan, index);
    }
  }
  return routes;
}

namespace {

// The subtopologies whose own operators need a delayed result before any later record.
std::set<std::int32_t> needing_delayed_results(const Plan& plan) {
  std::set<std::int32_t> waiting;
  for (const auto& [index, part] : plan.subtopologies)
    if (part.closes_windows || !part.table_inputs.empty() || std::ranges::any_of(part.stores, [&](std::size_t store) {
          return plan.graph.stores[store].retention.has_value();
        }))
      waiting.insert(index);
  // A delayed version from another application would meet later rows of a join's other side, and take their time.
  std::vector<bool> is_delayed;
  std::set<std::size_t> delayed_topics;
  for (const NodeSpec& node : plan.graph.nodes) {
    const bool reads_delayed = node.topic && node.parents.empty() &&
                               (plan.graph.topics[*node.topic].is_internal ? delayed_topics.contains(*node.topic)
                                                                           : node.lateness.disorder.count() > 0);
    is_delayed.push_back(reads_delayed || has_marked_parent(node, is_delayed));
    if (!is_delayed.back()) continue;
    if (is_sink(node)) delayed_topics.insert(*node.topic);
    const Subtopology& part = plan.subtopologies.at(node.subtopology);
    if (part.inputs.size() > 1 && !part.stores.empty()) waiting.insert(node.subtopology);
  }
  // The same holds for the versions of one table from tasks that release them at different moments.
  const std::vector<VersionDelay> delays = version_delays(plan);
  for (std::size_t index = 0; index < delays.size(); ++index) {
    const std::int32_t own = plan.graph.nodes[index].subtopology;
    if ((delays[index].external > 0 || delays[index].is_sorted) && combines_inputs(plan, plan.subtopologies.at(own)))
      waiting.insert(own);
  }
  return waiting;
}

}  // namespace

std::int64_t max_lead(const Plan& plan, std::int32_t subtopology) {
  const std::set<std::int32_t> waiting = needing_delayed_results(plan);
  std::map<std::int32_t, std::int64_t> leads;
  for (const auto& [index, part] : plan.subtopologies) leads[index] = max_time;
  for (const NodeSpec& node : plan.graph.nodes) {
    if (node.stores.empty() && node.lookups.empty()) continue;
    const Milliseconds otherwise(waiting.contains(node.subtopology) ? 0 : max_time);
    leads[node.subtopology] =
        std::min<std::int64_t>(leads[node.subtopology], node.scope.max_lead.value_or(otherwise).count());
  }
  for (bool has_changed = true; std::exchange(has_changed, false);) {
    for (const auto& [index, part] : plan.subtopologies) {
      for (const std::size_t input : part.inputs) {
        const std::optional<std::int32_t> writer = plan.graph.topics[input].ordered_writer;
        if (!writer || leads[*writer] <= leads[index]) continue;
        leads[*writer] = leads[index];
        has_changed = true;
      }
    }
  }
  return leads[subtopology];
}

std::int64_t version_delay(const Plan& plan, std::int32_t subtopology) {
  // A task that sorts, and a stream that looks the table up, allow for the delay themselves.
  const Subtopology& part = plan.subtopologies.at(subtopology);
  if (part.closes_windows || !part.table_inputs.empty() || !combines_inputs(plan, part)) return 0;
  if (max_lead(plan, subtopology) > 0) return 0;
  const std::vector<VersionDelay> delays = version_delays(plan);
  std::int64_t longest = 0;
  for (std::size_t index = 0; index < delays.size(); ++index)
    if (plan.graph.nodes[index].subtopology == subtopology) longest = std::max(longest, delays[index].external);
  return longest;
}

InputUse use_of(const Plan& plan, std::size_t topic) {
  std::set<std::size_t> topics{topic};
  std::vector<bool> passes_on;
  std::optional<std::int32_t> reader;
  std::optional<InputUse> as_table;
  bool as_stream = false;
  for (const NodeSpec& node : plan.graph.nodes) {
    const bool gets_records =
        node.parents.empty() ? node.topic && topics.contains(*node.topic) : has_marked_parent(node, passes_on);
    const bool is_table = node.kind == "table";
    const bool uses_records =
        !node.stores.empty() || !node.lookups.empty() || (is_sink(node) && !plan.graph.topics[*node.topic].is_internal);
    passes_on.push_back(gets_records && !is_table && !uses_records);
    if (!gets_records || node.subtopology == global_subtopology) continue;
    if (!reader) reader = node.subtopology;
    if (is_sink(node) && !uses_records) topics.insert(*node.topic);
    if (is_table && as_table != InputUse::repartitioned_table)
      as_table = node.subtopology == reader ? InputUse::table : InputUse::repartitioned_table;
    as_stream = as_stream || (uses_records && !is_table);
  }
  return as_table && as_stream ? InputUse::stream_and_table : as_table.value_or(InputUse::stream);
}

std::int64_t ordered_depth(const Plan& plan) {
  std::vector<std::int64_t> by_topic(plan.graph.topics.size());  // a repartition's sink precedes its source
  std::vector<std::int64_t> by_node;
  for (const NodeSpec& node : plan.graph.nodes) {
    std::int64_t depth = node.topic && node.parents.empty() ? by_topic[*node.topic] : 0;
    for (const NodeId parent : node.parents) depth = std::max(depth, by_node[std::to_underlying(parent)]);
    if (is_sink(node) && plan.graph.topics[*node.topic].ordered_writer) by_topic[*node.topic] = depth + 1;
    by_node.push_back(depth);
  }
  return std::ranges::max(by_node);
}

}  // namespace highwater::streams
