#include "machines/balance/planner.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>

#include "machines/balance/goals.h"

namespace highwater::balance {

namespace {

bool names(const Replicas& brokers, NodeId id) { return std::ranges::find(brokers, id) != brokers.end(); }

// Evening out the rest would have to be undone when that broker returns.
bool is_awaited(const Node& node) { return !node.broker.is_up && !node.broker.is_leaving && !node.held.empty(); }

std::vector<std::string> notes_on(const std::vector<Node>& nodes) {
  std::vector<std::string> notes;
  for (const Node& node : nodes) {
    const Broker& broker = node.broker;
    if (is_awaited(node)) {
      notes.push_back(fmt::format("Broker {} is down; nothing is evened out until it is back or drained.", broker.id));
    } else if (broker.is_up && broker.is_cordoned && !broker.is_leaving) {
      notes.push_back(fmt::format("Broker {} gets no replicas: its log directories are cordoned.", broker.id));
    } else if (node.is_open && node.room < node.reserve) {
      const double free = static_cast<double>(broker.usable_bytes) / static_cast<double>(broker.total_bytes);
      notes.push_back(fmt::format("Broker {} has no room: its disks are {:.0f}% full.", broker.id, 100 * (1 - free)));
    }
  }
  return notes;
}

// With the actual leaders, which may not be the preferred ones.
std::vector<BrokerPlan> loads_before(Layout& layout) {
  std::vector<BrokerPlan> brokers;
  for (const Node& node : layout.nodes()) {
    Load load = node.load;
    load.leaders = 0;
    load.leader_traffic = 0;
    brokers.push_back({node.broker, load, {}});
  }
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    for (const Replica& replica : layout.replicas(index)) {
      BrokerPlan& each = brokers[replica.broker];
      if (each.broker.id != layout.partition(index).leader) continue;
      ++each.before.leaders;
      each.before.leader_traffic += layout.partition(index).traffic;
    }
  }
  return brokers;
}

void collect_changes(const Layout& layout, Plan& plan) {
  std::array<std::vector<Move>, 3> by_urgency;
  std::set<NodeId> leaving;
  for (const BrokerPlan& each : plan.brokers)
    if (each.broker.is_leaving) leaving.insert(each.broker.id);
  Replicas target;
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    const Partition& partition = layout.partition(index);
    target.clear();
    for (const Replica& replica : layout.replicas(index)) target.push_back(layout.node(replica.broker).broker.id);
    if (target != partition.replicas) {
      Move move{partition.name, partition.replicas, target, partition.bytes, partition.traffic};
      const bool is_urgent = std::ranges::any_of(move.from, [&](NodeId id) { return leaving.contains(id); });
      by_urgency[is_urgent ? 0 : move.added().empty() ? 2 : 1].push_back(std::move(move));
    } else if (!target.empty() && partition.mobility != Mobility::moving && partition.leader != target[0] &&
               names(partition.isr, target[0]) && layout.node(layout.leader(index)).broker.is_up) {
      plan.elections.push_back(partition.name);
    }
  }
  for (std::vector<Move>& moves : by_urgency) std::ranges::move(moves, std::back_inserter(plan.moves));
}

}  // namespace

Replicas Move::added() const {
  Replicas brokers;
  for (const NodeId id : to)
    if (!names(from, id)) brokers.push_back(id);
  return brokers;
}

std::int64_t Plan::bytes_to_copy() const {
  std::int64_t bytes = 0;
  for (const Move& move : moves) bytes += move.bytes_to_copy();
  return bytes;
}

Result<Plan> make_plan(const Cluster& cluster, std::int32_t disk_percent_max) {
  if (cluster.brokers.size() > brokers_max || cluster.partitions.size() > partitions_max)
    return failure(fmt::format("A plan covers at most {} brokers and {} partitions.", brokers_max, partitions_max));
  Layout layout(cluster, disk_percent_max);
  Plan plan;
  plan.brokers = loads_before(layout);
  plan.notes = notes_on(layout.nodes());
  if (cluster.hidden_topics > 0)
    plan.notes.push_back(
        fmt::format("Topics that you may not describe stay where they are: {}.", cluster.hidden_topics));
  if (const auto moving = std::ranges::count(cluster.partitions, Mobility::moving, &Partition::mobility); moving > 0)
    plan.notes.push_back(fmt::format("Reassignments in progress, which are shown as finished: {}.", moving));
  const bool is_complete = std::ranges::none_of(layout.nodes(), is_awaited);
  plan.obstacle = empty_leaving_brokers(layout);
  if (is_complete) {
    spread_over_racks(layout);
    relieve_full_disks(layout);
  }
  improve_destinations(layout);
  if (is_complete) {
    even_replicas(layout);
    even_leader_counts(layout);
    even_leader_traffic(layout);
  }
  for (BrokerIndex broker = 0; broker < plan.brokers.size(); ++broker)
    plan.brokers[broker].after = layout.node(broker).load;
  collect_changes(layout, plan);
  plan.steps = layout.steps();
  return plan;
}

std::vector<Move> take_batch(std::vector<Move>& moves, std::int64_t bytes_per_second) {
  constexpr std::size_t moves_max = 500;
  constexpr std::int64_t arrivals_max = 32, seconds_max = 120;
  std::map<NodeId, Load> arriving;
  const auto has_capacity = [&](NodeId id) {
    return arriving[id].replicas < arrivals_max && arriving[id].bytes / seconds_max < bytes_per_second;
  };
  std::vector<Move> batch, rest;
  for (Move& move : moves) {
    if (!batch.empty() && (batch.size() == moves_max || !std::ranges::all_of(move.added(), has_capacity))) {
      rest.push_back(std::move(move));
      continue;
    }
    for (const NodeId id : move.added()) {
      ++arriving[id].replicas;
      arriving[id].bytes += move.bytes;
    }
    batch.push_back(std::move(move));
  }
  moves = std::move(rest);
  return batch;
}

std::string bytes_text(std::int64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  constexpr std::array units = {"KiB", "MiB", "GiB", "TiB", "PiB"};
  double value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < units.size(); ++unit) value /= 1024;
  return fmt::format("{:.1f} {}", value, units[unit]);
}

}  // namespace highwater::balance
