#include "machines/balance/layout.h"

#include <algorithm>
#include <map>

#include "foundation/base/random.h"

namespace highwater::balance {

namespace {

// Between the limit and this much below it, a disk neither receives nor sheds replicas.
constexpr std::int64_t reserve_percent = 5;

}  // namespace

Layout::Layout(const Cluster& cluster, std::int32_t disk_percent_max) : cluster_(cluster) {
  add_nodes(disk_percent_max);
  add_replicas();
  for (BrokerIndex broker = 0; broker < nodes_.size(); ++broker) {
    if (!nodes_[broker].is_open) continue;
    by_bytes_.emplace(nodes_[broker].load.bytes, broker);
    by_replicas_.emplace(nodes_[broker].load.replicas, broker);
  }
}

void Layout::add_nodes(std::int32_t disk_percent_max) {
  std::map<NodeId, Broker> brokers;
  for (const Broker& broker : cluster_.brokers) brokers[broker.id] = broker;
  for (const Partition& partition : cluster_.partitions)
    for (const NodeId id : partition.replicas)
      if (!brokers.contains(id)) brokers[id] = {.id = id, .rack = {}, .is_up = false};
  std::map<std::string, std::uint32_t> racks;
  for (const auto& [id, broker] : brokers) {
    Node& added = nodes_.emplace_back();
    added.broker = broker;
    added.rack = racks.emplace(broker.rack, static_cast<std::uint32_t>(racks.size())).first->second;
    added.is_open = broker.is_up && !broker.is_leaving && !broker.is_cordoned;
    const bool is_known = broker.total_bytes > 0 && broker.usable_bytes >= 0;
    added.room = is_known ? broker.usable_bytes - broker.total_bytes / 100 * (100 - disk_percent_max) : INT64_MAX / 2;
    added.reserve = is_known ? broker.total_bytes / 100 * reserve_percent : 0;
  }
}

void Layout::add_replicas() {
  std::vector<NodeId> ids;
  for (const Node& each : nodes_) ids.push_back(each.broker.id);
  for (PartitionIndex index = 0; index < partition_count(); ++index) {
    starts_.push_back(replicas_.size());
    for (const NodeId id : partition(index).replicas) {
      const auto broker =
          static_cast<BrokerIndex>(std::lower_bound(ids.data(), ids.data() + ids.size(), id) - ids.data());
      replicas_.push_back({broker, 0});
      nodes_[broker].held.push_back(index);
      account(index, broker, 1);
    }
    if (!partition(index).replicas.empty()) account_leader(index, 1);
  }
  starts_.push_back(replicas_.size());
  Random random(1);
  for (BrokerIndex broker = 0; broker < nodes_.size(); ++broker) {
    std::vector<PartitionIndex>& held = nodes_[broker].held;
    for (std::size_t i = held.size(); i > 0; --i) {
      std::swap(held[i - 1], held[random.below(i)]);
      replica_on(broker, held[i - 1]).position = static_cast<std::uint32_t>(i - 1);
    }
  }
  steps_ += replicas_.size();
}

Means Layout::means() const {
  Means sums;
  for (const Node& each : nodes_) {
    if (!each.is_open) continue;
    sums.bytes += static_cast<double>(each.load.bytes);
    sums.replicas += static_cast<double>(each.load.replicas);
    sums.traffic += each.load.traffic;
  }
  const auto count = static_cast<double>(std::max<std::size_t>(by_bytes_.size(), 1));
  return {sums.bytes / count, sums.replicas / count, sums.traffic / count};
}

bool Layout::holds(BrokerIndex broker, PartitionIndex index) const {
  for (std::size_t i = starts_[index], end = starts_[index + 1]; i < end; ++i)
    if (replicas_[i].broker == broker) return true;
  return false;
}

bool Layout::held_at_start(BrokerIndex broker, PartitionIndex index) const {
  const Replicas& original = partition(index).replicas;
  const NodeId* const end = original.data() + original.size();
  return std::find(original.data(), end, nodes_[broker].broker.id) != end;
}

bool Layout::uses_rack(PartitionIndex index, std::uint32_t rack, BrokerIndex except) const {
  for (std::size_t i = starts_[index], end = starts_[index + 1]; i < end; ++i) {
    const BrokerIndex broker = replicas_[i].broker;
    if (broker != except && nodes_[broker].rack == rack && !nodes_[broker].broker.is_leaving) return true;
  }
  return false;
}

bool Layout::keeps_racks(PartitionIndex index, BrokerIndex from, BrokerIndex to) const {
  return !uses_rack(index, nodes_[to].rack, from) || uses_rack(index, nodes_[from].rack, from);
}

bool Layout::is_adjustable(PartitionIndex index, BrokerIndex departing) const {
  if (partition(index).mobility != Mobility::free || partition(index).leader == no_node) return false;
  for (std::size_t i = starts_[index], end = starts_[index + 1]; i < end; ++i)
    if (replicas_[i].broker != departing && !nodes_[replicas_[i].broker].is_open) return false;
  return starts_[index] != starts_[index + 1];
}

Replica& Layout::replica_on(BrokerIndex broker, PartitionIndex index) {
  std::size_t i = starts_[index];
  while (replicas_[i].broker != broker) ++i;
  return replicas_[i];
}

void Layout::account(PartitionIndex index, BrokerIndex broker, int sign) {
  Load& load = nodes_[broker].load;
  load.bytes += sign * partition(index).bytes;
  load.replicas += sign;
  load.traffic += sign * partition(index).traffic;
}

void Layout::account_leader(PartitionIndex index, int sign) {
  Load& load = nodes_[leader(index)].load;
  load.leaders += sign;
  load.leader_traffic += sign * partition(index).traffic;
}

void Layout::move(PartitionIndex index, BrokerIndex from, BrokerIndex to) {
  account_leader(index, -1);
  Replica& replica = replica_on(from, index);
  std::vector<PartitionIndex>& held = nodes_[from].held;
  replica_on(from, held.back()).position = replica.position;
  held[replica.position] = held.back();
  held.pop_back();
  replica = {to, static_cast<std::uint32_t>(nodes_[to].held.size())};
  nodes_[to].held.push_back(index);
  account_leader(index, 1);
  for (const auto& [broker, sign] : {std::pair(from, -1), std::pair(to, 1)}) {
    Node& changed = nodes_[broker];
    by_bytes_.erase({changed.load.bytes, broker});
    by_replicas_.erase({changed.load.replicas, broker});
    account(index, broker, sign);
    if (!held_at_start(broker, index)) changed.room -= sign * partition(index).bytes;
    if (!changed.is_open) continue;
    by_bytes_.emplace(changed.load.bytes, broker);
    by_replicas_.emplace(changed.load.replicas, broker);
  }
}

void Layout::lead(PartitionIndex index, BrokerIndex broker) {
  account_leader(index, -1);
  std::swap(replicas_[starts_[index]], replica_on(broker, index));
  account_leader(index, 1);
}

}  // namespace highwater::balance
