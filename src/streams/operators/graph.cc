// The bookkeeping of a Graph. Each operator's function is defined beside its node.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "streams/operators/plan.h"

namespace highwater::streams {
namespace {

// Records pass through the operators recursively.
constexpr std::size_t max_nodes = 5'000;
constexpr std::string_view name_rule = "use 1 to 249 ASCII letters, digits, '.', '_' or '-'";

std::string describe_node(const NodeDescription& node, const std::vector<std::string>& predecessors) {
  const bool is_sink = node.kind == "sink";
  std::string text = node.kind == "source" ? fmt::format("    Source: {} (topics: [{}])\n", node.name, node.topic)
                     : is_sink
                         ? fmt::format("    Sink: {} (topic: {})\n", node.name, node.topic)
                         : fmt::format("    Processor: {} (stores: [{}])\n", node.name, fmt::join(node.stores, ", "));
  if (!is_sink)
    text += fmt::format("      --> {}{}\n", fmt::join(node.successors, ", "), node.successors.empty() ? "none" : "");
  if (!predecessors.empty()) text += fmt::format("      <-- {}\n", fmt::join(predecessors, ", "));
  return text;
}

}  // namespace

bool is_valid_name(std::string_view name) {
  return !name.empty() && name.size() <= 249 && name != "." && name != ".." &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == name.npos;
}

void GraphBody::refuse(std::string text) {
  if (!error) error = Error{.text = std::move(text)};
}

void GraphBody::check(const Format& format) {
  if (format.key && format.value) return;
  refuse(fmt::format("The {} type of operator {} has no serde: specialize Serde<T>, or pass one",
                     format.key ? "value" : "key", nodes.size()));
}

Milliseconds GraphBody::checked(Milliseconds duration) {
  if (duration.count() < 0) refuse(fmt::format("A window has a negative duration: {} ms", duration.count()));
  return std::clamp(duration, Milliseconds(0), Milliseconds(std::int64_t{1} << 59));
}

NodeId GraphBody::add(NodeSpec node) {
  if (nodes.size() == max_nodes) refuse(fmt::format("A topology may have at most {} operators", max_nodes));
  for (const NodeId parent : node.parents) {
    if (std::to_underlying(parent) >= nodes.size()) {
      refuse("An operator's input belongs to another topology");
    } else if ((*this)[parent].subtopology == global_subtopology) {
      refuse("A global table can only be queried or used in join_global()");
    }
    node.lateness.disorder = std::max(node.lateness.disorder, lateness(parent).disorder);
    node.lateness.window_lifetime = std::max(node.lateness.window_lifetime, lateness(parent).window_lifetime);
  }
  node.lateness = {checked(node.lateness.disorder), checked(node.lateness.window_lifetime)};
  node.name = fmt::format("{}-{}", node.kind, nodes.size());
  node.scope = scope;
  nodes.push_back(std::move(node));
  return static_cast<NodeId>(nodes.size() - 1);
}

std::size_t GraphBody::add_store(StoreDefinition store, std::string_view kind) {
  check(store.format);
  if (store.name.empty())
    store.name = fmt::format("{}-store-{}", kind,
                             std::ranges::count(stores, store.is_auxiliary, &StoreDefinition::is_auxiliary));
  store.name = scoped(store.name);
  if (!is_valid_name(store.name)) refuse(fmt::format("Invalid store name '{}': {}", store.name, name_rule));
  if (std::ranges::count(stores, store.name, &StoreDefinition::name) > 0)
    refuse(fmt::format("Two stores are named '{}'", store.name));
  store.has_slots = store.has_slots || store.format.window != KeyWindow::none;
  stores.push_back(std::move(store));
  return stores.size() - 1;
}

StoreDefinition GraphBody::table_store(StoreSpec store, NodeId input) {
  StoreDefinition definition{std::move(store.name), std::move(store.format)};
  if (checked(store.retention).count() == 0) return definition;
  if (definition.format.window == KeyWindow::none) refuse("Only the store of a windowed table can have a retention");
  definition.retention = std::max(checked(store.retention), lateness(input).window_lifetime).count();
  return definition;
}

Lateness GraphBody::lateness(NodeId node) const {
  return std::to_underlying(node) < nodes.size() ? (*this)[node].lateness : Lateness();
}

std::size_t GraphBody::add_topic(TopicSpec topic) {
  if (topic.is_internal) {
    if (topic.name.empty())
      topic.name = fmt::format("stream-{}", std::ranges::count(topics, true, &TopicSpec::is_internal));
    topic.name = scoped(topic.name) + "-repartition";
  }
  if (!is_valid_name(topic.name)) refuse(fmt::format("Invalid topic name '{}': {}", topic.name, name_rule));
  if (topic.partitions.value_or(1) < 1) refuse(fmt::format("Topic '{}' needs at least one partition", topic.name));
  const auto known = std::ranges::find(topics, topic.name, &TopicSpec::name);
  const auto index = static_cast<std::size_t>(known - topics.begin());
  if (known == topics.end()) {
    topics.push_back(std::move(topic));
  } else if (topic.is_internal || known->is_internal) {
    refuse(fmt::format("Two topics are named '{}'", topic.name));
  }
  return index;
}

void GraphBody::materialize(NodeId table) {
  if (std::to_underlying(table) >= nodes.size() || (*this)[table].table == TableKind::none)
    return refuse("A table operator's input is not a table of this topology");
  NodeSpec& node = (*this)[table];
  if (node.table == TableKind::derived && !error) materialize(node.parents.front());
  if (node.table != TableKind::optional_store) return;
  node.stores = {add_store(table_store(node.optional_store, table), "table")};
  node.table = TableKind::stored;
}

bool GraphBody::send_old_values(NodeId table) {
  if (error) return false;
  NodeSpec& node = (*this)[table];
  node.sends_old_values = node.table == TableKind::derived
                              ? send_old_values(node.parents.front())
                              : node.table == TableKind::stored || node.table == TableKind::joined;
  return node.sends_old_values;
}

void GraphBody::prepare_table_join(NodeId table) {
  materialize(table);
  send_old_values(table);
}

std::vector<NodeId> GraphBody::stored_tables(NodeId table) const {
  std::vector<NodeId> found;
  std::set<NodeId> open;  // the last one has no child among them
  if (!error) open.insert(table);
  while (!open.empty()) {
    const NodeId next = open.extract(std::prev(open.end())).value();
    const NodeSpec& node = (*this)[next];
    if (node.table == TableKind::stored) {
      found.push_back(next);
    } else {
      open.insert(node.parents.begin(), node.parents.end());
    }
  }
  return found;
}

void GraphBody::keep_windows(NodeId table, Milliseconds lifetime) {
  for (const NodeId stored : stored_tables(table))
    if (std::optional<std::int64_t>& retention = stores[(*this)[stored].stores.front()].retention)
      retention = std::max(*retention, lifetime.count());
}

Graph::Graph() : body_(std::make_unique<GraphBody>()) {}
Graph::Graph(Graph&&) noexcept = default;
Graph& Graph::operator=(Graph&&) noexcept = default;
Graph::~Graph() = default;

NodeId Graph::name(NodeId node, std::string text) {
  if (std::ranges::count(body_->nodes, text, &NodeSpec::name) > 0) text += fmt::format("-{}", std::to_underlying(node));
  if (std::to_underlying(node) < body_->nodes.size()) (*body_)[node].name = std::move(text);
  return node;
}

void Graph::ignore_outliers() { body_->ignores_outliers = true; }

void Graph::set_scope(GraphScope scope) {
  if (scope.max_lead && scope.max_lead->count() < 0)
    body_->refuse("The max_lead that is passed to set_scope() must not be negative");
  body_->scope = std::move(scope);
}

Milliseconds Graph::disorder(NodeId node) const { return body_->lateness(node).disorder; }

Result<Description> Graph::describe() const {
  const Result<Plan> plan = Plan::create(*body_);
  if (!plan) return std::unexpected(plan.error());
  Description description;
  for (const NodeSpec& spec : plan->graph.nodes) {
    NodeDescription node{.name = spec.name, .kind = spec.kind, .subtopology = spec.subtopology};
    if (spec.topic) {
      node.topic = body_->topics[*spec.topic].name;
      node.is_internal = body_->topics[*spec.topic].is_internal;
    }
    for (const std::size_t store : spec.stores) node.stores.push_back(body_->stores[store].name);
    const auto has_retention = [this](std::size_t store) { return body_->stores[store].retention.has_value(); };
    node.expires = spec.expires || (!spec.stores.empty() && std::ranges::all_of(spec.stores, has_retention));
    for (NodeId table : spec.lookups) {
      while ((*body_)[table].table == TableKind::derived) table = (*body_)[table].parents.front();
      for (const std::size_t store : (*body_)[table].stores) node.stores.push_back(body_->stores[store].name);
    }
    for (const NodeId parent : spec.parents)
      description.nodes[std::to_underlying(parent)].successors.push_back(spec.name);
    description.nodes.push_back(std::move(node));
  }
  return description;
}

std::string Description::text() const {
  std::map<std::string, std::vector<std::string>> predecessors;
  std::map<std::int32_t, std::string> parts;
  for (const NodeDescription& node : nodes) {
    for (const std::string& successor : node.successors) predecessors[successor].push_back(node.name);
    parts[node.subtopology] += describe_node(node, predecessors[node.name]);
  }
  std::string out = "Topologies:\n";
  for (const auto& [index, part] : parts)
    out += fmt::format("   Sub-topology: {}\n{}\n", index < 0 ? "global tables" : std::to_string(index), part);
  return out;
}

}  // namespace highwater::streams
