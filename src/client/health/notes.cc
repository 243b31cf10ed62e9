// What is worth knowing about a cluster, although it is no problem now.
#include <fmt/format.h>

#include <algorithm>

#include "client/health/checks.h"

namespace highwater::client::health {

// Each broker reports what it has seen since its own start.
void note_fencings(const Observation& seen, Health& health) {
  std::map<NodeId, admin::Fencings> merged;
  for (const auto& [reporter, facts] : seen.facts)
    for (const auto& [broker, reported] : facts.fencings) {
      admin::Fencings& all = merged.try_emplace(broker, reported).first->second;
      all = {std::max(all.count, reported.count), std::min(all.last_age_ms, reported.last_age_ms)};
    }
  if (merged.empty()) return;
  for (const auto& [broker, all] : merged) {
    const std::int64_t seconds = all.last_age_ms / 1000;
    health.notes.push_back(fmt::format("Broker {} was fenced {} in the last hour without a clean stop, {}{} {} ago.",
                                       broker, all.count == 1 ? "once" : fmt::format("{} times", all.count),
                                       all.count == 1 ? "" : "most recently ", seconds < 120 ? seconds : seconds / 60,
                                       seconds < 120 ? "s" : "min"));
  }
  health.notes.emplace_back(
      "A broker is fenced when it crashes, pauses or cannot reach the controller. Read its log from that time, and "
      "check its host's memory, CPU limit and network.");
}

void note_uneven_leaders(const Observation& seen, Health& health) {
  struct Preferred {
    std::size_t all = 0;
    std::size_t electable = 0;  // another broker leads them, and an election would change that
  };
  std::map<NodeId, Preferred> preferred;
  for (const auto& [name, topic] : seen.topics) {
    if (!topic) continue;
    for (const admin::PartitionDescription& partition : topic->partitions) {
      if (partition.replicas.empty()) continue;
      const NodeId first = partition.replicas.front();
      ++preferred[first].all;
      if (partition.leader != first && partition.leader != no_node && std::ranges::count(partition.isr, first) > 0)
        ++preferred[first].electable;
    }
  }
  std::vector<std::string> short_of_leaders;
  // A tenth was the default of Kafka's leader.imbalance.per.broker.percentage.
  for (const auto& [broker, counts] : preferred)
    if (10 * counts.electable > counts.all && health.brokers.at(broker).state == "up" &&
        short_of_leaders.size() < examples_max)
      short_of_leaders.push_back(
          fmt::format("{} of the {} partitions that prefer broker {}", counts.electable, counts.all, broker));
  if (short_of_leaders.empty()) return;
  health.notes.push_back(
      fmt::format("The leaders are uneven: other brokers lead {}. To elect the preferred leaders now, run: highwater "
                  "leader-election {} --election-type preferred --all-topic-partitions",
                  fmt::join(short_of_leaders, ", and "), seen.options.connection));
}

}  // namespace highwater::client::health
