#include "cli/spare/obstacles.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "client/lag/lag_report.h"
#include "common/foundation/base/utf8.h"

namespace highwater::tools {
namespace {

namespace health = client::health;
using client::admin::Partition;

constexpr std::int64_t voter_delay_max_ms = 2000;
constexpr std::size_t named_topics_max = 5;
// With these, a replica in the ISR may be unable to take over, or a node unable to start again.
constexpr std::array<std::string_view, 5> blocking_problems = {"log_dirs_stalled", "logs_unchecked", "replicas_damaged",
                                                               "state_unknown", "tls_stores_refused"};

// A broker stays in the ISR for some seconds after a crash, and with a full disk until it has something to copy.
std::string_view fault_of(const health::Health& cluster, NodeId id) {
  const auto broker = cluster.brokers.find(id);
  if (broker == cluster.brokers.end() || broker->second.state == "down") return "is down";
  if (broker->second.state != "up") return "does not respond";
  return broker->second.disk_used_percent >= 100 ? "has a full disk" : "";
}

void check_problems(const health::Health& cluster, Obstacles& obstacles) {
  for (const health::Problem& problem : cluster.problems)
    if (problem.severity == health::Status::critical || std::ranges::count(blocking_problems, problem.code) > 0)
      obstacles.passing.push_back(printable(
          fmt::format("{}{}.", problem.summary, problem.examples.empty() ? "" : ", such as " + problem.examples[0])));
}

void check_replicas(const SpareEvidence& evidence, std::optional<NodeId> node, Obstacles& obstacles) {
  std::vector<std::string> fragile;
  std::map<NodeId, std::vector<Partition>> awaited;
  for (const auto& [name, topic] : evidence.topics) {
    for (const client::admin::PartitionDescription& partition : topic.partitions) {
      if (node && std::ranges::count(partition.replicas, *node) == 0) continue;
      const bool needs_all = partition.replicas.size() <= std::max<std::size_t>(evidence.min_in_sync.at(name), 1);
      if (needs_all && (fragile.empty() || fragile.back() != name)) fragile.push_back(name);
      for (const NodeId replica : partition.replicas)
        if (replica != node &&
            (std::ranges::count(partition.isr, replica) == 0 || !fault_of(evidence.health, replica).empty()))
          awaited[replica].push_back({name, partition.index});
    }
  }
  for (const auto& [broker, partitions] : awaited) {
    const std::string_view fault = fault_of(evidence.health, broker);
    obstacles.passing.push_back(
        fault.empty() ? fmt::format("Broker {} is not in sync in {}.", broker, client::lag::partitions_text(partitions))
                      : fmt::format("Broker {} {}.", broker, fault));
  }
  if (fragile.empty()) return;
  const std::size_t unnamed = fragile.size() - std::min(fragile.size(), named_topics_max);
  fragile.resize(fragile.size() - unnamed);
  obstacles.lasting.push_back(printable(
      fmt::format("These topics need all their replicas for writes with acks=all: {}{}. Give them more replicas than "
                  "min.insync.replicas, for example with highwater grow.",
                  fmt::join(fragile, ", "), unnamed > 0 ? fmt::format(" and {} more", unnamed) : "")));
}

void check_voters(const SpareEvidence& evidence, std::optional<NodeId> node, Obstacles& obstacles) {
  const client::admin::QuorumDescription& quorum = evidence.quorum;
  if (node && std::ranges::count(quorum.voters, *node, &client::admin::QuorumReplica::id) == 0) return;
  std::vector<NodeId> behind;
  for (const client::admin::QuorumReplica& voter : quorum.voters) {
    const bool is_current = voter.last_fetch_timestamp > evidence.earlier_time &&
                            voter.last_caught_up_timestamp > evidence.earlier_time - voter_delay_max_ms;
    if (voter.id != node && voter.id != quorum.leader && !is_current) behind.push_back(voter.id);
  }
  const std::size_t voters = quorum.voters.size();
  if (!health::tolerates_failure(voters))
    obstacles.lasting.push_back(
        fmt::format("The controller quorum needs {}. Run three controllers, and make each a voter with highwater grow.",
                    voters == 1 ? "its only voter" : "both its voters"));
  if (voters - behind.size() > (voters / 2) + 1) return;
  for (const NodeId voter : behind) obstacles.passing.push_back(fmt::format("Controller {} is down or behind.", voter));
}

}  // namespace

Obstacles find_obstacles(const SpareEvidence& evidence, std::optional<NodeId> node) {
  Obstacles obstacles;
  check_problems(evidence.health, obstacles);
  check_replicas(evidence, node, obstacles);
  check_voters(evidence, node, obstacles);
  return obstacles;
}

}  // namespace highwater::tools
