// The necessary moves: off leaving brokers, into unused racks and off full disks. Each replica is given, and the
// search is for its destination.
#include <fmt/core.h>

#include <algorithm>
#include <optional>

#include "machines/balance/goals.h"

namespace highwater::balance {

namespace {

enum class Racks : std::uint8_t { unused, kept, any };
enum class Reserve : std::uint8_t { used, spared };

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
        if (!fits_racks(index, from, to, racks) || !has_room(index, to, reserve)) continue;
        if (!best || cost(index, to) < cost(index, *best)) best = to;
        if (++candidates == candidates_per_measure) break;
      }
      if (!best) break;
    }
    return best;
  }

  bool fits_racks(PartitionIndex index, BrokerIndex from, BrokerIndex to, Racks racks) const {
    if (layout_.holds(to, index)) return false;
    if (racks == Racks::unused) return !layout_.uses_rack(index, layout_.node(to).rack, from);
    return racks == Racks::any || layout_.keeps_racks(index, from, to);
  }

  // How much the replica adds to the weighted squares of the broker's loads.
  double cost(PartitionIndex index, BrokerIndex broker) const {
    const Partition& partition = layout_.partition(index);
    const Load& load = layout_.node(broker).load;
    const int own = layout_.holds(broker, index) ? 1 : 0;
    const auto term = [own](double total, double part, double mean) {
      return (total - own * part) * part / mean / mean;
    };
    return 8 * term(static_cast<double>(load.bytes), static_cast<double>(partition.bytes), means_.byte_scale()) +
           term(static_cast<double>(load.replicas), 1, means_.replicas) +
           0.2 * term(load.traffic, partition.traffic, means_.traffic);
  }

 private:
  bool has_room(PartitionIndex index, BrokerIndex broker, Reserve reserve) const {
    const Node& node = layout_.node(broker);
    return node.room - (reserve == Reserve::spared ? node.reserve : 0) >= layout_.partition(index).bytes;
  }

  Layout& layout_;
  Means means_;
};

std::vector<BrokerIndex> brokers_of(const Layout& layout, PartitionIndex index) {
  std::vector<BrokerIndex> brokers;
  for (const Replica& replica : layout.replicas(index)) brokers.push_back(replica.broker);
  return brokers;
}

// A broker that is down protects against nothing, so its rack does not count.
std::size_t live_racks(const Layout& layout, PartitionIndex index) {
  std::set<std::uint32_t> racks;
  for (const Replica& replica : layout.replicas(index))
    if (layout.node(replica.broker).broker.is_up) racks.insert(layout.node(replica.broker).rack);
  return racks.size();
}

// The small ones come last, to fill the gaps.
void sort_largest_first(const Layout& layout, std::vector<PartitionIndex>& partitions) {
  std::ranges::sort(partitions, [&](PartitionIndex a, PartitionIndex b) {
    return std::pair(layout.partition(a).bytes, a) > std::pair(layout.partition(b).bytes, b);
  });
}

class Evacuation {
 public:
  explicit Evacuation(Layout& layout) : layout_(layout), destinations_(layout) {}

  // Moves all replicas of the partition that have to go, or none and says why.
  std::string evacuate(PartitionIndex index) {
    const Partition& partition = layout_.partition(index);
    const std::string name = partition.name.text();
    if (partition.mobility == Mobility::moving) return fmt::format("{} is being reassigned", name);
    if (partition.leader == no_node) return fmt::format("{} has no leader to copy from", name);
    const std::size_t racks_before = live_racks(layout_, index);
    std::vector<std::pair<BrokerIndex, BrokerIndex>> done;
    std::string obstacle;
    bool lacked_room = false;
    for (const BrokerIndex from : brokers_of(layout_, index)) {
      // See Layout::is_adjustable() for the cordoned ones.
      if (!layout_.node(from).broker.is_leaving && !layout_.node(from).broker.is_cordoned) continue;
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
                                   "the replicas of {} are in {} racks and would be in {}; add a broker to the "
                                   "rack first",
                                   name, racks_before, racks);
    }
    if (!obstacle.empty())
      for (const auto& [from, to] : done) layout_.move(index, to, from);
    return obstacle;
  }

 private:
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
    return fmt::format("{} has replication factor {}, and the number of other brokers that accept replicas is {}",
                       layout_.partition(index).name.text(), layout_.replicas(index).size(),
                       layout_.ranking(Measure::bytes).size());
  }

  Layout& layout_;
  Destinations destinations_;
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
  std::vector<PartitionIndex> partitions(affected.begin(), affected.end());
  sort_largest_first(layout, partitions);
  Evacuation evacuation(layout);
  std::string first;
  for (const PartitionIndex index : partitions) {
    std::string obstacle = evacuation.evacuate(index);
    if (first.empty()) first = std::move(obstacle);
  }
  return first;
}

void spread_over_racks(Layout& layout) {
  std::set<std::uint32_t> open_racks;
  for (const Node& node : layout.nodes())
    if (node.is_open) open_racks.insert(node.rack);
  if (open_racks.size() < 2) return;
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

void relieve_full_disks(Layout& layout) {
  const Destinations destinations(layout);
  for (BrokerIndex from = 0; from < layout.nodes().size(); ++from) {
    const Node& node = layout.node(from);
    if (node.room >= 0) continue;
    std::int64_t excess = node.reserve - node.room;
    for (const PartitionIndex index : std::vector(node.held)) {
      if (excess <= 0 || !layout.has_budget()) break;
      if (layout.partition(index).bytes == 0 || !layout.is_adjustable(index, from)) continue;
      const auto to = destinations.find(index, from, Racks::kept, Reserve::spared);
      if (!to) continue;
      layout.move(index, from, *to);
      excess -= layout.partition(index).bytes;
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
