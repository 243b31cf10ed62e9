#include "cli/kafka/streams_groups/topology_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <vector>

#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

using TopologyNode = admin::TopologyDescription::Node;

std::string joined_names(const std::set<std::string>& names, std::string_view if_empty) {
  return names.empty() ? std::string(if_empty) : shown(fmt::format("{}", fmt::join(names, ", ")));
}

std::string topology_nodes_text(const std::vector<TopologyNode>& nodes) {
  std::map<std::string, std::set<std::string>> predecessors;
  for (const TopologyNode& node : nodes)
    for (const std::string& successor : node.successors) predecessors[successor].insert(node.name);
  std::string text;
  for (const TopologyNode& node : nodes) {
    const std::string name = shown(node.name);
    if (node.kind == TopologyNode::Kind::source) {
      text += fmt::format("    Source: {} (topics: [{}])\n", name, joined_names(node.source_topics, ""));
    } else if (node.kind == TopologyNode::Kind::sink) {
      text += fmt::format("    Sink: {} (topic: {})\n", name, shown(node.sink_topic.value_or("null")));
    } else {
      text += fmt::format("    Processor: {} (stores: [{}])\n", name, joined_names(node.stores, ""));
    }
    if (node.kind != TopologyNode::Kind::sink)
      text += fmt::format("      --> {}\n", joined_names(node.successors, "none"));
    if (node.kind != TopologyNode::Kind::source)
      text += fmt::format("      <-- {}\n", joined_names(predecessors[node.name], "none"));
  }
  return text + '\n';
}

}  // namespace

std::string topology_text(const admin::TopologyDescription& topology) {
  std::string text = "Topologies:\n";
  for (const auto& [id, nodes] : topology.subtopologies)
    text += fmt::format("   Sub-topology: {}\n{}", shown(id), topology_nodes_text(nodes));
  std::size_t number = topology.subtopologies.size();
  for (const std::vector<TopologyNode>& nodes : topology.global_stores)
    text += fmt::format("   Sub-topology: {} for global store (will not generate tasks)\n{}", number++,
                        topology_nodes_text(nodes));
  return text;
}

Outcome<bool> print_topology(Session& session, const std::string& group) {
  using Status = admin::TopologyDescription::Status;
  const auto topology = session.call("describeStreamsGroups", admin::describe_streams_topology(session.admin(), group));
  if (!topology) return std::unexpected(in_execution(topology.error()));
  if (topology->status == Status::available) {
    say("{}\n", topology_text(*topology));
  } else if (topology->status == Status::error) {
    say("\nError: The broker failed to fetch the topology description for streams group '{}'. See the broker logs for "
        "details.\n",
        shown(group));
  } else {
    say("\nError: No topology description is stored for streams group '{}'.\n", shown(group));
  }
  return topology->status == Status::available;
}

}  // namespace highwater::tools
