// Adds replicas to existing partitions. It never removes one.
#include <fmt/format.h>
#include <highwater/maintenance.h>

#include <algorithm>
#include <cstdio>

#include "apply/cluster/plan.h"
#include "common/foundation/base/try.h"
#include "common/machines/balance/replica_additions.h"

namespace highwater::declared {
namespace {

constexpr kafka::Milliseconds poll_interval{200};
constexpr int polls_per_report = 50;

balance::ReplicaAdditions additions_to(const kafka::Metadata& metadata) {
  balance::ReplicaAdditions additions;
  for (const kafka::Broker& broker : metadata.brokers) additions.set_rack(broker.id, broker.rack);
  for (const auto& [name, topic] : metadata.topics)
    for (const kafka::PartitionFacts& partition : topic->partitions) additions.count_existing(partition.replicas);
  return additions;
}

// A cordoned broker is being emptied.
Result<balance::Replicas> usable_brokers(kafka::Admin& admin, const kafka::Metadata& metadata) {
  balance::Replicas brokers;
  for (const kafka::Broker& broker : metadata.brokers) {
    HW_ASSIGN(auto settings, checked(admin.describe_settings(kafka::Owner::broker, std::to_string(broker.id),
                                                             {{"cordoned.log.dirs"}})));
    if (settings["cordoned.log.dirs"].value != "*") brokers.push_back(broker.id);
  }
  return brokers;
}

Result<void> copy_replicas(kafka::Admin& admin, const kafka::ReplicaTargets& targets, const kafka::Partitions& awaited,
                           std::optional<std::int64_t> throttle) {
  HW_TRY(checked(throttle ? kafka::throttle_reassignments(admin, targets, *throttle)
                          : kafka::throttle_reassignments(admin, targets)));
  for (auto& [partition, result] : admin.change_reassignments(targets)) HW_TRY(checked(std::move(result)));
  for (int polls = 1;; ++polls) {
    HW_ASSIGN(const auto running, checked(admin.list_reassignments()));
    const auto left = std::ranges::count_if(running, [&](const auto& move) { return awaited.contains(move.first); });
    if (left == 0) break;
    if (polls % polls_per_report == 0)
      fmt::print(stderr, "{} of {} partitions are still being copied\n", left, awaited.size());
    pause(admin, poll_interval);
  }
  HW_TRY(checked(kafka::remove_throttles(admin)));
  return {};
}

struct Goal {
  std::size_t replicas = 0;
  bool is_exact = false;
  Place place;
};

Goal goal_of(const State& wanted, const std::string& name) {
  if (const auto topic = wanted.topics.find(name); topic != wanted.topics.end() && topic->second.replicas)
    return {static_cast<std::size_t>(*topic->second.replicas), true, topic->second.place};
  if (!wanted.scope.covers_name(name)) return {};
  return {static_cast<std::size_t>(wanted.minimum_replicas.value_or(0)), false, wanted.minimum_replicas_place};
}

}  // namespace

Result<void> plan_replicas(Planner& planner, const kafka::Metadata& metadata) {
  kafka::Admin& admin = planner.targets.admin;
  // A reassignment lists its new replicas before they have any record. Listing them needs a right on the cluster.
  const auto listed = admin.list_reassignments();
  const auto running = listed.value_or(std::map<kafka::Partition, kafka::Reassignment>());
  balance::Replicas candidates;
  balance::ReplicaAdditions additions = additions_to(metadata);
  kafka::ReplicaTargets targets;
  kafka::Partitions awaited;
  std::vector<std::string> details;
  for (const auto& [name, topic] : metadata.topics) {
    const Goal goal = goal_of(planner.wanted, name);
    std::size_t fewest = SIZE_MAX;
    std::string problem;
    for (const kafka::PartitionFacts& partition : topic->partitions) {
      const auto move = running.find({name, partition.index});
      const bool is_moving = move != running.end();
      std::vector<std::int32_t> replicas = is_moving ? move->second.replicas : partition.replicas;
      const std::size_t eventual = replicas.size() - (is_moving ? move->second.removing.size() : 0);
      const std::size_t present = replicas.size() - (is_moving ? move->second.adding.size() : 0);
      if (goal.is_exact && eventual > goal.replicas)
        problem =
            fmt::format("topic {} has {} replicas; to remove some, use kafka-reassign-partitions", name, eventual);
      if (std::min(eventual, present) >= goal.replicas) continue;
      fewest = std::min(fewest, present);
      awaited.insert({name, partition.index});
      if (is_moving) {
        if (eventual < goal.replicas)
          problem = fmt::format("topic {} is being reassigned; apply again when that has ended", name);
        continue;
      }
      if (!listed) return failure(listed.error().text);
      if (candidates.empty()) {
        HW_ASSIGN(candidates, usable_brokers(admin, metadata));
      }
      if (!additions.extend(replicas, goal.replicas, candidates))
        problem = fmt::format("topic {} needs {} replicas, but only {} brokers can take one", name, goal.replicas,
                              candidates.size());
      targets[{name, partition.index}] = std::move(replicas);
    }
    if (!problem.empty()) planner.findings.error(goal.place, problem);
    if (fewest != SIZE_MAX) details.push_back(fmt::format("{}: {} -> {}", name, fewest, goal.replicas));
  }
  if (awaited.empty()) return {};
  planner.changes.push_back({Change::Kind::update, "replicas", details, planner.wanted.minimum_replicas_place,
                             [&admin, targets, awaited, throttle = planner.options.throttle] {
                               return copy_replicas(admin, targets, awaited, throttle);
                             }});
  return {};
}

}  // namespace highwater::declared
