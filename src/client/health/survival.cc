// Whether the quorum and every partition would still work without one node, or without one rack. Counts the replicas
// and voters that are in sync now.
#include <fmt/format.h>

#include <algorithm>

#include "client/health/checks.h"

namespace highwater::client::health {
namespace {

// Nodes that fail together.
struct Domains {
  std::map<NodeId, std::string> names;  // a node without an entry fails alone
  Rule quorum;
  Rule partitions;

  // The domain with the most of `nodes`, if fewer than `needed` remain without it.
  std::optional<std::string> find_fatal(const admin::Replicas& nodes, std::size_t needed) const {
    std::map<std::string, std::size_t> counts;
    for (const NodeId node : nodes) ++counts[names.contains(node) ? names.at(node) : fmt::format("node {}", node)];
    const auto largest = std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; });
    if (largest == counts.end()) return "any loss";
    return nodes.size() - largest->second < needed ? std::optional(largest->first) : std::nullopt;
  }
};

class SurvivalCheck {
 public:
  SurvivalCheck(const Observation& seen, const Domains& domains, Health& health)
      : seen_(seen), domains_(domains), health_(health) {}

  // Nothing if unknown.
  std::optional<bool> run() {
    check_voters();
    for (const auto& [name, topic] : seen_.topics) {
      if (topic) check_partitions(name, *topic);
      if (!topic) is_complete_ = false;
    }
    if (has_failed_) return false;
    return is_complete_ ? std::optional(true) : std::nullopt;
  }

 private:
  bool is_by_rack() const { return !domains_.names.empty(); }

  void check_voters() {
    if (!seen_.quorum) {
      is_complete_ = false;
      return;
    }
    admin::Replicas working;
    for (const admin::QuorumReplica& voter : seen_.quorum->voters) {
      const auto broker = health_.brokers.find(voter.id);
      if (!is_behind(*seen_.quorum, voter) && (broker == health_.brokers.end() || broker->second.state == "up"))
        working.push_back(voter.id);
      if (is_by_rack() && !domains_.names.contains(voter.id)) {
        is_complete_ = false;
        health_.skipped.insert("racks of nodes that are only controllers");
      }
    }
    const std::size_t voters = seen_.quorum->voters.size();
    const auto fatal = domains_.find_fatal(working, (voters / 2) + 1);
    if (!fatal) return;
    has_failed_ = true;
    Problem& problem = report(health_, domains_.quorum,
                              fmt::format("{} of {} voters in sync, too few for a majority after the loss of {}",
                                          working.size(), voters, *fatal));
    if (!is_by_rack() && !tolerates_failure(voters) &&
        tolerates_failure(voters + seen_.observers_with_controller_role.size()))
      add_command(problem, seen_, "grow", "--internal-only --execute");
  }

  void check_partitions(const std::string& name, const admin::TopicDescription& topic) {
    const auto min_isr = seen_.min_isr.find(name);
    if (min_isr == seen_.min_isr.end()) {
      is_complete_ = false;
      health_.skipped.insert("min.insync.replicas");
    }
    for (const admin::PartitionDescription& partition : topic.partitions) {
      const std::size_t needed =
          min_isr == seen_.min_isr.end() ? 1 : std::min(min_isr->second, partition.replicas.size());
      const auto fatal = domains_.find_fatal(partition.isr, needed);
      if (!fatal) continue;
      has_failed_ = true;
      Problem& problem = report(health_, domains_.partitions,
                                fmt::format("{} (partition {} cannot tolerate the loss of {}: {} in sync, {} needed)",
                                            name, partition.index, *fatal, partition.isr.size(), needed));
      if (!is_by_rack() && partition.replicas.size() < 3 && seen_.cluster.nodes.size() >= 3)
        add_command(problem, seen_, "grow", "--execute");
      return;
    }
  }

  const Observation& seen_;
  const Domains& domains_;
  Health& health_;
  bool has_failed_ = false;
  bool is_complete_ = true;
};

}  // namespace

void check_survival(const Observation& seen, Health& health) {
  Production& result = *health.production;
  const Domains nodes{
      .quorum = {advice_only, "node_loss_stops_quorum", "The loss of one node would stop the controllers",
                 "Run three controllers, and make each a voter."},
      .partitions = {advice_only, "node_loss_stops_topics", "Topics that the loss of one node would make unavailable",
                     "Run at least three brokers, and keep more replicas in sync than min.insync.replicas."}};
  result.survives_node_loss = SurvivalCheck(seen, nodes, health).run();

  Domains racks{
      .quorum = {advice_only, "rack_loss_stops_quorum", "The loss of one rack would stop the controllers",
                 "Spread the voters over three racks."},
      .partitions = {advice_only, "rack_loss_stops_topics", "Topics that the loss of one rack would make unavailable",
                     "Run brokers in three racks, and spread the replicas over them with highwater balance."}};
  for (const admin::Node& node : seen.cluster.nodes)
    if (node.rack && !node.rack->empty()) racks.names[node.id] = "rack " + *node.rack;
  result.has_racks = !racks.names.empty();
  constexpr Rule rack_missing{advice_only, "rack_missing", "Brokers without broker.rack, while others have one",
                              "Set broker.rack in their properties files, and restart them."};
  for (const admin::Node& node : seen.cluster.nodes)
    if (result.has_racks && !racks.names.contains(node.id)) report(health, rack_missing, std::to_string(node.id));
  if (result.survives_node_loss == false) {
    result.survives_rack_loss = false;  // for the same reasons
  } else if (result.has_racks && racks.names.size() == seen.cluster.nodes.size()) {
    result.survives_rack_loss = SurvivalCheck(seen, racks, health).run();
  }
}

}  // namespace highwater::client::health
