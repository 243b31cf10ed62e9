// The necessary moves: off leaving brokers, away from offline directories, into unused racks and off full disks. Each
// replica is given, and the search is for its destination.
#include <fmt/core.h>

#include <algorithm>
#include <optional>

#include "common/machines/balance/goals.h"

namespace highwater::balance {

namespace {

enum class Racks : std::uint8_t { unused, kept, any };

class Destinations {
 public:
  explicit Destinations(Layout& layout) : layout_(layout) {
    double bytes = 0, replicas = 0, traffic = 0;
    for (const Node& node : layout.nodes()) {
      bytes += static_cast<double>(node.load.bytes);
      replicas += static_cast<double>(node.load.replicas);
      traffic += node.load.traffic;
    }
    const auto open = static_cast<double>(std::max<std::size_t>(layout.ranking(Measure::bytes).size(), 1));
    means_ = {bytes / open, std::max(replicas / open, 1.0), std::max(traffic / open, traffic_gap_min)};
  }

  // The best among the emptiest brokers that can take the replica.
  std::optional<BrokerIndex> find(PartitionIndex index, BrokerIndex from, Racks racks, Reserve reserve) const {
    constexpr int candidates_per_measure = 4;
    std::optional<BrokerIndex> best;
    for (const Measure measure : {Measure::bytes, Measure::replicas}) {
      int candidates = 0;
      for (const auto& [amount, to] : layout_.ranking(measure)) {
        layout_.count_steps(1);
        if (!fits_racks(index, from, to, racks) || !layout_.has_room(to, index, reserve)) continue;
        if (!best || cost(index, to) < cost(index, *best)) best = to;
        if (++candidates == candidates_per_measure) break;
      }
      if (!best) break;
    }
    return best;
  }

  bool fits_racks(PartitionIndex index, BrokerIndex from, BrokerIndex to, Racks racks) const {
    if (!layout_.may_take(to, index)) return false;
    if (racks == Racks::unused) return !layout_.uses_rack(index, layout_.node(to).rack, from);
    return racks == Racks::any || layout_.keeps_racks(index, from, to);
  }

  // How much the replica adds to the weighted squares of the broker's loads, and to its share of the topic.
  double cost(PartitionIndex index, BrokerIndex broker) const {
    const Partition& partition = layout_.partition(index);
    const Load& load = layout_.node(broker).load;
    const int own = layout_.holds(broker, index) ? 1 : 0;
    const auto term = [own](double total, double part, double mean) {
      return (total - own * part) * part / mean / mean;
    };
    const TopicIndex topic = layout_.topic_of(index);
    const double crowding =
        (layout_.share(topic, broker).replicas - own) / std::max(layout_.mean_share(topic).replicas, 1.0);
    return 0.2 * crowding / means_.replicas +
           8 * term(static_cast<double>(load.bytes), static_cast<double>(partition.bytes), means_.byte_scale()) +
           term(static_cast<double>(load.replicas), 1, means_.replicas) +
           0.2 * term(load.traffic, partition.traffic, means_.traffic);
  }

 private:
  Layout& layout_;
  Means means_;
};

std::vector<BrokerIndex> brokers_of(const Layout& layout, PartitionIndex index) {
  std::vector<BrokerIndex> brokers;
  for (const Replica& replica : layout.replicas(index)) brokers.push_back(replica.broker);
  return brokers;
}

// A replica that is down or offline protects against nothing, so its rack does not count.
std::size_t live_racks(const Layout& layout, PartitionIndex index) {
  std::set<std::uint32_t> racks;
  for (const Replica& replica : layout.replicas(index)) {
    const Node& node = layout.node(replica.broker);
    if (node.broker.is_up && layout.partition(index).offline_on(node.broker.id) == nullptr) racks.insert(node.rack);
  }
  return racks.size();
}

// The small ones come last, to fill the gaps.
void sort_largest_first(const Layout& layout, std::vector<PartitionIndex>& partitions) {
  std::ranges::sort(partitions, [&](PartitionIndex a, PartitionIndex b) {
    return std::pair(layout.partition(a).bytes, a) > std::pair(layout.partition(b).bytes, b);
  });
}

enum class Offline : std::uint8_t { stay, go };

class Evacuation {
 public:
  Evacuation(Layout& layout, Offline offline) : layout_(layout), destinations_(layout), offline_(offline) {}

  // Returns the first obstacle.
  std::string evacuate_all(std::vector<PartitionIndex> partitions) {
    sort_largest_first(layout_, partitions);
    std::string first;
    for (const PartitionIndex index : partitions) {
      std::string obstacle = evacuate(index);
      if (first.empty()) first = std::move(obstacle);
    }
    return first;
  }

 private:
  // See Layout::is_adjustable() for the cordoned ones.
  bool has_to_go(const Partition& partition, const Broker& broker) const {
    const OfflineReplica* replica = partition.offline_on(broker.id);
    return broker.is_leaving || broker.is_cordoned ||
           (offline_ == Offline::go && replica != nullptr && replica->is_given_up);
  }

  // A reassignment deletes the logs of the replicas that go.
  std::string reason_to_stay(PartitionIndex index) const {
    const Partition& partition = layout_.partition(index);
    const std::string name = partition.name.text();
    if (partition.mobility == Mobility::moving) return fmt::format("{} is being reassigned", name);
    if (partition.leader == no_node || partition.offline_on(partition.leader) != nullptr)
      return fmt::format("{} has no leader to copy from", name);
    for (const Replica& replica : layout_.replicas(index)) {
      const Broker& broker = layout_.node(replica.broker).broker;
      const OfflineReplica* offline = partition.offline_on(broker.id);
      if (offline == nullptr || !has_to_go(partition, broker)) continue;
      if (!offline->is_given_up && !broker.is_leaving)
        return fmt::format("the replica of {} on the cordoned broker {} is offline and may come back online", name,
                           broker.id);
      if (offline->bytes > partition.bytes)
        return fmt::format(
            "the offline replica of {} on broker {} may hold records that the leader lacks; if they are not needed, "
            "move it with highwater reassign-partitions",
            name, broker.id);
    }
    return {};
  }

  // Moves all replicas of the partition that have to go, or none and says why.
  std::string evacuate(PartitionIndex index) {
    std::string obstacle = reason_to_stay(index);
    if (!obstacle.empty()) return obstacle;
    const Partition& partition = layout_.partition(index);
    if (!partition.offline.empty()) layout_.forbid_return(index);
    const std::size_t racks_before = layout_.broker_without_rack() == no_node ? live_racks(layout_, index) : 0;
    std::vector<std::pair<BrokerIndex, BrokerIndex>> done;
    bool lacked_room = false;
    for (const BrokerIndex from : brokers_of(layout_, index)) {
      if (!has_to_go(partition, layout_.node(from).broker)) continue;
      auto to = destinations_.find(index, from, Racks::unused, Reserve::used);
      lacked_room = lacked_room || (!to && has_candidate(index, from, Racks::unused));
      if (!to) to = destinations_.find(index, from, Racks::any, Reserve::used);
      if (!to) {
        obstacle = has_candidate(index, from, Racks::any) ? no_room(partition) : too_few_brokers(index);
        break;
      }
      layout_.move(index, from, *to);
      done.emplace_back(from, *to);
    }
    if (const std::size_t racks = live_racks(layout_, index); obstacle.empty() && racks < racks_before) {
      obstacle = lacked_room ? no_room(partition)
                             : fmt::format(
                                   "the replicas of {} are in {} racks and would be in only {} after the move; add a "
                                   "broker to the rack first",
                                   partition.name.text(), racks_before, racks);
    }
    if (!obstacle.empty())
      for (const auto& [from, to] : done) layout_.move(index, to, from);
    return obstacle;
  }

  bool has_candidate(PartitionIndex index, BrokerIndex from, Racks racks) const {
    return std::ranges::any_of(layout_.ranking(Measure::bytes), [&](const auto& entry) {
      return destinations_.fits_racks(index, from, entry.second, racks);
    });
  }
  static std::string no_room(const Partition& partition) {
    return fmt::format("the disks of the brokers that could take {} ({}) would be too full", partition.name.text(),
                       bytes_text(partition.bytes));
  }
  std::string too_few_brokers(PartitionIndex index) const {
    const Partition& partition = layout_.partition(index);
    const auto is_other = [&](const auto& entry) { return !has_to_go(partition, layout_.node(entry.second).broker); };
    return fmt::format("{} has replication factor {}, and the number of other brokers that accept replicas is {}",
                       partition.name.text(), layout_.replicas(index).size(),
                       std::ranges::count_if(layout_.ranking(Measure::bytes), is_other));
  }

  Layout& layout_;
  Destinations destinations_;
  Offline offline_;
};

// Of the replicas that share their rack with another, the one on the fullest broker.
std::optional<BrokerIndex> redundant_replica(const Layout& layout, PartitionIndex index) {
  std::optional<BrokerIndex> found;
  const auto fill = [&](BrokerIndex at) {
    return std::pair(layout.node(at).load.bytes, layout.node(at).load.replicas);
  };
  for (const Replica& replica : layout.replicas(index)) {
    const BrokerIndex at = replica.broker;
    if (!layout.uses_rack(index, layout.node(at).rack, at) || !layout.is_adjustable(index, at)) continue;
    if (!found || fill(at) > fill(*found)) found = at;
  }
  return found;
}

}  // namespace

std::string empty_leaving_brokers(Layout& layout) {
  std::set<PartitionIndex> affected;
  for (const Node& node : layout.nodes())
    if (node.broker.is_leaving) affected.insert(node.held.begin(), node.held.end());
  return Evacuation(layout, Offline::stay).evacuate_all({affected.begin(), affected.end()});
}

std::string replace_offline_replicas(Layout& layout) {
  std::vector<PartitionIndex> affected;
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    const Partition& partition = layout.partition(index);
    const auto is_given_up = [&](const Replica& replica) {
      const OfflineReplica* offline = partition.offline_on(layout.node(replica.broker).broker.id);
      return offline != nullptr && offline->is_given_up;
    };
    if (!partition.offline.empty() && std::ranges::any_of(layout.replicas(index), is_given_up))
      affected.push_back(index);
  }
  return Evacuation(layout, Offline::go).evacuate_all(std::move(affected));
}

void spread_over_racks(Layout& layout) {
  std::set<std::uint32_t> open_racks;
  for (const Node& node : layout.nodes())
    if (node.is_open) open_racks.insert(node.rack);
  if (open_racks.size() < 2 || layout.broker_without_rack() != no_node) return;
  const Destinations destinations(layout);
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    while (const auto from = redundant_replica(layout, index)) {
      const auto is_used = [&](std::uint32_t rack) { return layout.uses_rack(index, rack, *from); };
      if (std::ranges::all_of(open_racks, is_used)) break;
      const auto to = destinations.find(index, *from, Racks::unused, Reserve::spared);
      if (!to) break;
      layout.move(index, *from, *to);
    }
  }
}

void relieve_full_disks(Layout& layout, std::int32_t percent_max) {
  const Destinations destinations(layout);
  for (BrokerIndex from = 0; from < layout.nodes().size(); ++from) {
    const Broker& broker = layout.node(from).broker;
    for (std::size_t place = 0; place < broker.disks.size(); ++place) {
      const Disk& disk = broker.disks[place];
      if (disk.room(percent_max) >= 0) continue;
      std::int64_t excess = disk.reserve() - disk.room(percent_max);
      for (const PartitionIndex index : std::vector(layout.node(from).held)) {
        const Partition& partition = layout.partition(index);
        if (excess <= 0 || !layout.has_budget()) break;
        if (partition.bytes == 0 || partition.disk_on(broker.id) != place) continue;
        if (!layout.held_at_start(from, index) || !layout.is_adjustable(index, from)) continue;
        const auto to = destinations.find(index, from, Racks::kept, Reserve::spared);
        if (!to) continue;
        layout.move(index, from, *to);
        layout.forbid_return(index);
        excess -= partition.bytes;
      }
    }
  }
}

void improve_destinations(Layout& layout) {
  constexpr int passes_max = 4;
  std::vector<PartitionIndex> moved;
  for (PartitionIndex index = 0; index < layout.partition_count(); ++index) {
    const auto is_new = [&](const Replica& replica) { return !layout.held_at_start(replica.broker, index); };
    if (std::ranges::any_of(layout.replicas(index), is_new)) moved.push_back(index);
  }
  sort_largest_first(layout, moved);
  const Destinations destinations(layout);
  bool changed = true;
  for (int pass = 0; changed && pass < passes_max && layout.has_budget(); ++pass) {
    changed = false;
    for (const PartitionIndex index : moved) {
      for (const BrokerIndex from : brokers_of(layout, index)) {
        if (layout.held_at_start(from, index)) continue;
        const auto to = destinations.find(index, from, Racks::kept, Reserve::spared);
        if (!to || destinations.cost(index, *to) >= destinations.cost(index, from)) continue;
        layout.move(index, from, *to);
        changed = true;
      }
    }
  }
}

}  // namespace highwater::balance
