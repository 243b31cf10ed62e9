#include "cli/grow/growth_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/kafka/metadata_quorum/new_controller.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/balance/replica_additions.h"
#include "common/protocol/api/service_topics.h"

namespace highwater::tools {
namespace {

using client::admin::QuorumReplica;

constexpr std::size_t wanted_voters = 3;

std::string setting_of(const GrowthEvidence::Broker& broker, std::string_view key) {
  const auto found = broker.settings.find(key);
  return found == broker.settings.end() ? "" : found->second;
}

// A value that is unknown is never too low.
std::size_t count_setting(const GrowthEvidence::Broker& broker, std::string_view key) {
  return whole_number<std::size_t>(setting_of(broker, key)).value_or(SIZE_MAX);
}

// A leader lists the former directory of a node for some minutes too.
const QuorumReplica* latest_observer(const client::admin::QuorumDescription& quorum, NodeId id) {
  const QuorumReplica* latest = nullptr;
  for (const QuorumReplica& each : quorum.observers)
    if (each.id == id && (latest == nullptr || each.last_fetch_timestamp > latest->last_fetch_timestamp))
      latest = &each;
  return latest;
}

void plan_voters(const GrowthEvidence& evidence, GrowthPlan& plan) {
  const std::vector<QuorumReplica>& voters = evidence.quorum.voters;
  for (const auto& [id, broker] : evidence.brokers) {
    if (voters.size() + plan.voters.size() >= wanted_voters) break;
    if (!setting_of(broker, "process.roles").contains("controller") ||
        std::ranges::count(voters, id, &QuorumReplica::id) > 0)
      continue;
    const QuorumReplica* const observer = latest_observer(evidence.quorum, id);
    const auto listeners = read_controller_listeners(broker.settings, broker.host);
    if (observer == nullptr || !listeners) {
      plan.obstacle = fmt::format("Node {} cannot become a voter: {}.", id,
                                  listeners ? "it does not fetch the metadata log" : listeners.error().text);
      return;
    }
    GrowthPlan::Voter& voter = plan.voters.emplace_back(id, observer->directory);
    for (const auto& [name, host, port] : *listeners) voter.endpoints.push_back({name, host, port});
  }
  if (voters.size() + plan.voters.size() < wanted_voters) {
    plan.voters.clear();  // two voters would both be needed, which is worse than one
    plan.warnings.push_back(fmt::format(
        "No voters are added: the controller quorum has only {} of the recommended {} voters, so the loss of one voter "
        "stops the cluster. Run three nodes with "
        "process.roles=broker,controller, or add dedicated controllers with highwater metadata-quorum add-controller.",
        voters.size(), wanted_voters));
  }
  const bool is_static = !voters.empty() && voters.front().directory.is_zero();
  plan.makes_quorum_dynamic = is_static && !plan.voters.empty();
}

// Returns the obstacle, or nothing.
std::string plan_copies(const balance::Cluster& cluster, const GrowthGoal& goal, balance::Plan& copies) {
  balance::ReplicaAdditions additions;
  balance::Replicas candidates;
  for (const balance::Broker& broker : cluster.brokers) {
    copies.brokers.push_back({broker, {}, {}});
    additions.set_rack(broker.id, broker.rack);
    if (broker.is_up && !broker.is_cordoned) candidates.push_back(broker.id);
  }
  if (candidates.size() < goal.replicas)
    return fmt::format(
        "{} replicas need the same number of running brokers that are not cordoned, but the cluster has {}. Start the "
        "other nodes first.",
        goal.replicas, candidates.size());
  for (const balance::Partition& partition : cluster.partitions) additions.count_existing(partition.replicas);
  for (const balance::Partition& partition : cluster.partitions) {
    if (partition.replicas.size() >= goal.replicas) continue;
    if (goal.is_internal_only && !api::holds_platform_state(partition.name.topic)) continue;
    if (partition.leader == no_node)
      return fmt::format("{} has no leader to copy from; highwater status says why.", partition.name.text());
    balance::Move move{partition.name, partition.replicas, partition.replicas, partition.bytes, partition.traffic};
    additions.extend(move.to, goal.replicas, candidates);
    copies.moves.push_back(std::move(move));
  }
  // Every application depends on these, and they are small.
  std::ranges::sort(copies.moves, {}, [](const balance::Move& move) {
    return std::pair(!api::holds_platform_state(move.partition.topic), move.partition);
  });
  return "";
}

void plan_min_in_sync(const GrowthEvidence& evidence, const GrowthGoal& goal, GrowthPlan& plan) {
  std::size_t by_default = SIZE_MAX;
  for (const auto& [id, broker] : evidence.brokers)
    by_default = std::min(by_default, count_setting(broker, min_in_sync_key));
  if (!goal.is_internal_only && by_default < goal.min_in_sync) plan.low_min_in_sync[""] = by_default;
  for (const auto& [topic, value] : evidence.own_min_in_sync) {
    if (value >= goal.min_in_sync) continue;
    if (api::holds_platform_state(topic)) {
      plan.low_min_in_sync[topic] = value;
    } else if (!goal.is_internal_only) {
      plan.warnings.push_back(fmt::format("Topic {} keeps its own {}={}, which overrides the cluster default.", topic,
                                          min_in_sync_key, value));
    }
  }
  for (const balance::Partition& partition : evidence.cluster.partitions) {
    const std::string& topic = partition.name.topic;
    const bool is_raised = plan.low_min_in_sync.contains(evidence.own_min_in_sync.contains(topic) ? topic : "");
    const std::size_t added = goal.replicas - std::min(goal.replicas, partition.replicas.size());
    if (is_raised && plan.obstacle.empty() && partition.mobility != balance::Mobility::moving &&
        partition.isr.size() + added < goal.min_in_sync)
      plan.obstacle = fmt::format("{} has too few in-sync replicas for {}={}; highwater status says why.",
                                  partition.name.text(), min_in_sync_key, goal.min_in_sync);
  }
}

// These keys change only with a restart.
void warn_of_files(const GrowthEvidence& evidence, const GrowthGoal& goal, GrowthPlan& plan) {
  std::map<std::string, std::size_t> wanted = {{"offsets.topic.replication.factor", goal.replicas},
                                               {"transaction.state.log.replication.factor", goal.replicas},
                                               {"transaction.state.log.min.isr", goal.min_in_sync},
                                               {"share.coordinator.state.topic.replication.factor", goal.replicas},
                                               {"share.coordinator.state.topic.min.isr", goal.min_in_sync}};
  if (!goal.is_internal_only) wanted["default.replication.factor"] = goal.replicas;
  for (const auto& [id, broker] : evidence.brokers) {
    std::vector<std::string> lines;
    for (const auto& [key, value] : wanted)
      if (count_setting(broker, key) < value) lines.push_back(fmt::format("{}={}", key, value));
    if (!lines.empty())
      plan.warnings.push_back(
          fmt::format("So that topics created later are replicated too, add these settings to the properties file of "
                      "node {} and restart it: {}",
                      id, fmt::join(lines, ", ")));
  }
}

}  // namespace

GrowthPlan plan_growth(const GrowthEvidence& evidence, const GrowthGoal& goal) {
  GrowthPlan plan;
  if (evidence.cluster.hidden_topics > 0) {
    plan.obstacle = fmt::format("Topics that would get no replicas, because you lack DESCRIBE on them: {}.",
                                evidence.cluster.hidden_topics);
    return plan;
  }
  plan.obstacle = plan_copies(evidence.cluster, goal, plan.copies);
  if (!plan.obstacle.empty()) return plan;
  plan_voters(evidence, plan);
  plan_min_in_sync(evidence, goal, plan);
  warn_of_files(evidence, goal, plan);
  if (const auto moving =
          std::ranges::count(evidence.cluster.partitions, balance::Mobility::moving, &balance::Partition::mobility))
    plan.warnings.push_back(fmt::format("Partitions that are still being reassigned: {}.", moving));
  return plan;
}

}  // namespace highwater::tools
