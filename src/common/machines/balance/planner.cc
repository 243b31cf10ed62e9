#include "common/machines/balance/planner.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>

#include "common/machines/balance/goals.h"

namespace highwater::balance {

namespace {

// Evening out the rest would have to be undone when that broker returns.
bool is_awaited(const Node& node) { return !node.broker.is_up && !node.broker.is_leaving && !node.held.empty(); }

std::string note_on_room(const Broker& broker, std::int32_t percent_max) {
  if (broker.is_avoided) return fmt::format("Broker {} gets no replicas for now: moves to it have failed.", broker.id);
  const auto is_full = [&](const Disk& disk) { return !disk.is_cordoned && disk.room(percent_max) < disk.reserve(); };
  const auto is_usable = [&](const Disk& disk) { return !disk.is_cordoned && !is_full(disk); };
  const auto full = std::ranges::find_if(broker.disks, is_full);
  if (full == broker.disks.end()) return {};
  const double free = static_cast<double>(full->usable_bytes) / static_cast<double>(full->total_bytes);
  return fmt::format("Broker {} has no space: the disk of {} is {:.0f}% full.{}", broker.id, full->path,
                     100 * (1 - free),
                     std::ranges::any_of(broker.disks, is_usable)
                         ? " To use its other disks, add the full directory to the broker's cordoned.log.dirs."
                         : "");
}

std::vector<std::string> notes_on_brokers(Layout& layout, std::int32_t percent_max) {
  std::vector<std::string> notes;
  for (const Node& node : layout.nodes()) {
    const Broker& broker = node.broker;
    if (is_awaited(node)) {
      notes.push_back(fmt::format("Broker {} is down; nothing is rebalanced until it is back or drained.", broker.id));
    } else if (broker.is_up && broker.is_cordoned && !broker.is_leaving) {
      notes.push_back(fmt::format("Broker {} gets no replicas: its log directories are cordoned.", broker.id));
    } else if (std::string note = note_on_room(broker, percent_max); node.is_open && !note.empty()) {
      notes.push_back(std::move(note));
    }
  }
  if (layout.broker_without_rack() != no_node)
    notes.push_back(fmt::format("Broker {} has no rack; replicas are not spread over racks until all brokers have one.",
                                layout.broker_without_rack()));
  return notes;
}

void add_notes_on_partitions(const Cluster& cluster, std::vector<std::string>& notes) {
  std::map<std::pair<NodeId, bool>, std::size_t> offline;
  for (const Partition& partition : cluster.partitions)
    for (const OfflineReplica& replica : partition.offline) ++offline[{replica.broker, replica.is_given_up}];
  for (const auto& [key, count] : offline)
    notes.push_back(fmt::format("Offline replicas on broker {} that {}: {}.", key.first,
                                key.second ? "need replacing" : "may come back online", count));
  if (cluster.hidden_topics > 0)
    notes.push_back(fmt::format("Topics that are not moved because you are not authorized to describe them: {}.",
                                cluster.hidden_topics));
  if (const auto moving = std::ranges::count(cluster.partitions, Mobility::moving, &Partition::mobility); moving > 0)
    notes.push_back(fmt::format("Reassignments in progress, which the plan treats as finished: {}.", moving));
}

// A later goal may give an earlier one new options. Each loop ends with a round that finds nothing to do, as the next
// plan will.
void even_out(Layout& layout) {
  constexpr int rounds_max = 16;
  even_replicas(layout);
  std::uint64_t steps_max = layout.end_of_allowance();
  for (int round = 0; round < rounds_max && spread_topic_replicas(layout, steps_max); ++round) even_replicas(layout);
  even_leader_counts(layout);
  steps_max = layout.end_of_allowance();
  for (int round = 0; round < rounds_max; ++round) {
    if (!spread_topic_leaders(layout, steps_max) && !even_leader_traffic(layout)) break;
    even_leader_counts(layout);
  }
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

// The layout counts preferred leaders. One that is down, offline or out of sync will not be elected.
void correct_leaders_after(const Layout& layout, std::vector<BrokerPlan>& brokers) {
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    const Partition& partition = layout.partition(index);
    const auto& replicas = layout.replicas(index);
    const auto id_of = [&](const Replica& replica) { return layout.node(replica.broker).broker.id; };
    const auto can_lead = [&](const Replica& replica) {
      const NodeId id = id_of(replica);
      const bool catches_up = partition.mobility == Mobility::moving || !names(partition.replicas, id);
      return layout.node(replica.broker).broker.is_up && partition.offline_on(id) == nullptr &&
             (names(partition.isr, id) || (catches_up && partition.leader != no_node));
    };
    if (replicas.empty() || can_lead(replicas.front())) continue;
    const auto count = [&](BrokerIndex broker, int sign) {
      Load& load = brokers[broker].after;
      load.leaders += sign;
      load.leader_traffic = std::max(load.leader_traffic + sign * partition.traffic, 0.0);
    };
    count(replicas.front().broker, -1);
    auto leader = std::ranges::find(replicas, partition.leader, id_of);
    if (leader == replicas.end()) leader = std::ranges::find_if(replicas, can_lead);
    if (leader != replicas.end()) count(leader->broker, 1);
  }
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
      const bool is_urgent = std::ranges::any_of(
          move.from, [&](NodeId id) { return leaving.contains(id) || partition.offline_on(id) != nullptr; });
      by_urgency[is_urgent ? 0 : move.added().empty() ? 2 : 1].push_back(std::move(move));
    } else if (!target.empty() && partition.mobility != Mobility::moving && partition.leader != target[0] &&
               names(partition.isr, target[0]) && partition.offline_on(target[0]) == nullptr &&
               layout.node(layout.leader(index)).broker.is_up) {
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
  plan.disk_percent_max = disk_percent_max;
  plan.notes = notes_on_brokers(layout, disk_percent_max);
  add_notes_on_partitions(cluster, plan.notes);
  const bool is_complete = std::ranges::none_of(layout.nodes(), is_awaited);
  plan.obstacle = empty_leaving_brokers(layout);
  if (const std::string obstacle = replace_offline_replicas(layout); !obstacle.empty())
    plan.notes.push_back(fmt::format("Not all offline replicas can be replaced: {}.", obstacle));
  if (is_complete) {
    spread_over_racks(layout);
    relieve_full_disks(layout, disk_percent_max);
  }
  improve_destinations(layout);
  if (is_complete) even_out(layout);
  for (BrokerIndex broker = 0; broker < plan.brokers.size(); ++broker)
    plan.brokers[broker].after = layout.node(broker).load;
  correct_leaders_after(layout, plan.brokers);
  collect_changes(layout, plan);
  plan.steps = layout.steps();
  return plan;
}

std::vector<Move> take_batch(std::vector<Move>& moves, std::int64_t bytes_per_second,
                             const std::map<NodeId, std::int64_t>& rooms) {
  constexpr std::size_t moves_max = 500;
  constexpr std::int64_t arrivals_max = 32, seconds_max = 120;
  std::map<NodeId, Load> arriving;
  std::vector<Move> batch, rest;
  for (Move& move : moves) {
    const auto has_capacity = [&](NodeId id) {
      const Load& load = arriving[id];
      const auto room = rooms.find(id);
      return load.replicas < arrivals_max && load.bytes / seconds_max < bytes_per_second &&
             (room == rooms.end() || load.bytes + move.bytes <= room->second);
    };
    if (batch.size() == moves_max || !std::ranges::all_of(move.added(), has_capacity)) {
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
