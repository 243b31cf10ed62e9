#include "streams/operators/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>

#include "common/foundation/base/nearest_word.h"

namespace highwater::streams {
namespace {

class DisjointSets {
 public:
  explicit DisjointSets(std::size_t size) : parents_(size) { std::iota(parents_.begin(), parents_.end(), 0); }

  std::size_t root(std::size_t item) {
    while (parents_[item] != item) item = parents_[item] = parents_[parents_[item]];
    return item;
  }
  void unite(std::size_t first, std::size_t second) { parents_[root(first)] = root(second); }

 private:
  std::vector<std::size_t> parents_;
};

// Nodes belong together if they exchange records, or share a store or an input topic.
DisjointSets connected_nodes(const GraphBody& graph) {
  const std::size_t first_store = graph.nodes.size();
  const std::size_t first_topic = first_store + graph.stores.size();
  DisjointSets sets(first_topic + graph.topics.size());
  for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
    const NodeSpec& node = graph.nodes[i];
    if (node.subtopology == global_subtopology) continue;
    for (const NodeId parent : node.parents) sets.unite(i, std::to_underlying(parent));
    for (const NodeId table : node.lookups) sets.unite(i, std::to_underlying(table));
    for (const std::size_t store : node.stores) sets.unite(i, first_store + store);
    if (node.topic && node.parents.empty()) sets.unite(i, first_topic + *node.topic);
  }
  return sets;
}

DisjointSets copartitioned_topics(const GraphBody& graph) {
  DisjointSets sets(graph.topics.size());
  std::vector<std::set<std::size_t>> sources;  // by node
  for (const NodeSpec& node : graph.nodes) {
    std::set<std::size_t> own;
    if (node.topic && node.parents.empty()) own.insert(*node.topic);
    for (const auto* inputs : {&node.parents, &node.lookups, &node.partitioned_as})
      for (const NodeId input : *inputs) own.merge(std::set(sources[std::to_underlying(input)]));
    if (node.is_copartitioned)
      for (const std::size_t topic : own) sets.unite(topic, *own.begin());
    sources.push_back(std::move(own));
  }
  return sets;
}

void add_once(std::vector<std::size_t>& items, std::size_t item) {
  if (std::ranges::count(items, item) == 0) items.push_back(item);
}

void describe_paths(Plan& plan) {
  std::vector<std::set<std::size_t>> sources;  // by node: the topics whose records reach it
  std::vector<bool> follows_table;
  for (const NodeSpec& node : plan.graph.nodes) {
    std::set<std::size_t> own;
    bool is_table = node.table != TableKind::none;
    if (node.topic && node.parents.empty()) own.insert(*node.topic);
    for (const NodeId parent : node.parents) {
      own.merge(std::set(sources[std::to_underlying(parent)]));
      is_table = is_table || follows_table[std::to_underlying(parent)];
    }
    Subtopology& part = plan.subtopologies.at(node.subtopology);
    if (!node.stores.empty())
      for (const std::size_t topic : own) add_once(part.stateful_inputs, topic);
    for (const NodeId table : node.lookups)
      for (const std::size_t topic : sources[std::to_underlying(table)])
        if (node.needs_time_order) add_once(part.table_inputs, topic);
    part.has_stream_sink |=
        node.topic && !node.parents.empty() && !is_table && !plan.graph.topics[*node.topic].is_internal;
    // The latest row of a key depends on the order too, and a later join relies on the order of a table's updates.
    part.needs_time_order |= node.needs_time_order || !node.stores.empty();
    part.closes_windows |= node.closes_windows;
    part.only_sorts &= !node.closes_windows || node.kind == "sort";
    sources.push_back(std::move(own));
    follows_table.push_back(is_table);
  }
}

void count_closing_depths(Plan& plan) {
  struct Path {
    int depth = 0;
    bool closes = false;  // since the last topic
  };
  std::vector<Path> paths;                              // by node
  std::vector<int> by_topic(plan.graph.topics.size());  // a repartition's sink precedes its source
  for (const NodeSpec& node : plan.graph.nodes) {
    Path own{node.topic && node.parents.empty() ? by_topic[*node.topic] : 0, node.closes_windows};
    for (const NodeId parent : node.parents) {
      const Path& before = paths[std::to_underlying(parent)];
      own = {std::max(own.depth, before.depth), own.closes || before.closes};
    }
    // At equal times, the updates of a table are released before the records that look them up.
    for (const NodeId table : node.lookups) own.depth = std::max(own.depth, paths[std::to_underlying(table)].depth);
    if (node.topic && !node.parents.empty()) by_topic[*node.topic] = own.depth + (own.closes ? 1 : 0);
    int& depth = plan.subtopologies.at(node.subtopology).closing_depth;
    if (node.closes_windows || (own.closes && !node.lookups.empty())) depth = std::max(depth, own.depth);
    paths.push_back(own);
  }
}

bool has_state(const NodeSpec& node) {
  return !node.stores.empty() || !node.lookups.empty() || node.table == TableKind::joined;
}

// A join can ask for the last version of each timestamp, also in another application that reads a sink.
void choose_combining(GraphBody& graph) {
  std::vector<bool> is_counted(graph.nodes.size());  // by node: a successor in any subtopology counts updates
  std::vector<bool> is_topic_counted(graph.topics.size());
  for (std::size_t i = graph.nodes.size(); i-- > 0;) {
    NodeSpec& node = graph.nodes[i];
    if (node.topic && graph.topics[*node.topic].is_internal) {
      if (node.parents.empty()) is_topic_counted[*node.topic] = is_counted[i];
      is_counted[i] = is_topic_counted[*node.topic];
    }
    if (is_counted[i]) node.combining = Combining::never;
    // A lookup must not find a row whose update has yet to reach the operators that depend on it.
    const Combining needed = has_state(node) || node.counts_updates ? Combining::never
                             : node.topic ? std::max(node.combining, Combining::same_timestamp)
                                          : node.combining;
    for (const NodeId parent : node.parents) {
      graph[parent].combining = std::max(graph[parent].combining, needed);
      if (is_counted[i] || node.counts_updates) is_counted[std::to_underlying(parent)] = true;
    }
  }
}

}  // namespace

Result<Plan> Plan::create(const GraphBody& graph) {
  if (graph.error) return std::unexpected(*graph.error);
  if (graph.nodes.empty()) return failure(Error::Kind::config, "The topology reads no topic");
  Plan plan{.graph = graph};
  DisjointSets sets = connected_nodes(graph);
  std::map<std::size_t, std::int32_t> numbers;
  for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
    NodeSpec& node = plan.graph.nodes[i];
    if (node.subtopology != global_subtopology)
      node.subtopology = numbers.try_emplace(sets.root(i), static_cast<std::int32_t>(numbers.size())).first->second;
    Subtopology& part = plan.subtopologies[node.subtopology];
    if (node.topic && node.parents.empty()) add_once(part.inputs, *node.topic);
    for (const std::size_t store : node.stores) {
      add_once(part.stores, store);
      plan.graph.stores[store].subtopology = node.subtopology;
    }
  }
  describe_paths(plan);
  count_closing_depths(plan);
  choose_combining(plan.graph);
  choose_ordered_topics(plan);
  const auto is_disordered = [&](NodeId parent) { return graph[parent].lateness.disorder.count() > 0; };
  plan.follows_task_time = std::ranges::any_of(graph.nodes, [&](const NodeSpec& node) {
    const bool is_repartition = node.topic && graph.topics[*node.topic].is_internal;
    return (has_state(node) || is_repartition) && std::ranges::any_of(node.parents, is_disordered);
  });
  return plan;
}

Result<std::size_t> Plan::queryable_store(std::string_view name) const {
  NearestWord nearest(name);
  for (std::size_t i = 0; i < graph.stores.size(); ++i) {
    if (!graph.stores[i].is_queryable) continue;
    if (graph.stores[i].name == name) return i;
    nearest.offer(graph.stores[i].name);
  }
  const std::string hint = nearest.found().empty() ? "" : fmt::format(". Did you mean '{}'?", nearest.found());
  return failure(Error::Kind::config, fmt::format("The topology has no queryable store '{}'{}", name, hint));
}

Result<std::vector<std::int32_t>> Plan::partition_counts(std::vector<std::int32_t> counts) const {
  DisjointSets groups = copartitioned_topics(graph);
  std::map<std::size_t, std::size_t> deciding;  // by group: the topic that fixes its count
  for (std::size_t topic = 0; topic < counts.size(); ++topic) {
    counts[topic] = graph.topics[topic].partitions.value_or(counts[topic]);
    if (counts[topic] == 0) continue;
    const std::size_t other = deciding.try_emplace(groups.root(topic), topic).first->second;
    if (counts[other] != counts[topic])
      return failure(
          Error::Kind::config,
          fmt::format(
              "Topics '{}' and '{}' are combined by key, but have {} and {} partitions: repartition one of them",
              graph.topics[other].name, graph.topics[topic].name, counts[other], counts[topic]));
  }
  // Any other repartition topic gets one partition for each task that writes it.
  for (const NodeSpec& node : graph.nodes) {
    if (!node.topic || counts[*node.topic] != 0) continue;
    const auto [group, is_first] = deciding.try_emplace(groups.root(*node.topic), *node.topic);
    std::int32_t writers = 1;
    for (const std::size_t input : subtopologies.at(node.subtopology).inputs)
      writers = std::max(writers, counts[input]);
    counts[*node.topic] = is_first ? writers : counts[group->second];
  }
  return counts;
}

}  // namespace highwater::streams
