#include "common/machines/balance/layout.h"

#include <algorithm>
#include <map>

#include "common/foundation/base/random.h"

namespace highwater::balance {

namespace {

// A broker chooses the directory of a new replica without regard to space, and uses all about equally. So the fullest
// one decides. That is an estimate; take_batch() makes sure.
void set_room(Node& node, std::int32_t percent_max) {
  constexpr std::int64_t counted_disks_max = 256;
  std::int64_t disks = 0, spare = disk_bytes_max;
  for (const Disk& disk : node.broker.disks) {
    if (disk.is_cordoned) continue;
    ++disks;
    spare = std::min(spare, disk.room(percent_max) - disk.reserve());
  }
  disks = std::clamp<std::int64_t>(disks, 1, counted_disks_max);
  node.replica_bytes_max = node.broker.is_avoided ? -1 : certain_room(node.broker.disks, percent_max);
  node.room = disks * node.replica_bytes_max;
  node.reserve = std::max<std::int64_t>(node.room - disks * spare, 0);
}

}  // namespace

Layout::Layout(const Cluster& cluster, std::int32_t disk_percent_max)
    : cluster_(cluster), may_return_(cluster.partitions.size(), true) {
  add_nodes(disk_percent_max);
  add_topics();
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
  const bool has_racks = std::ranges::any_of(brokers, [](const auto& entry) { return !entry.second.rack.empty(); });
  std::map<std::pair<std::string, NodeId>, std::uint32_t> racks;
  for (const auto& [id, broker] : brokers) {
    Node& added = nodes_.emplace_back();
    added.broker = broker;
    added.is_open = broker.is_up && !broker.is_leaving && !broker.is_cordoned;
    // A broker whose rack is unknown is not known to share it, so it restricts no move.
    const bool lacks_rack = has_racks && broker.rack.empty();
    const std::pair rack(broker.rack, lacks_rack ? id : no_node);
    added.rack = racks.emplace(rack, static_cast<std::uint32_t>(racks.size())).first->second;
    if (lacks_rack && added.is_open && broker_without_rack_ == no_node) broker_without_rack_ = id;
    set_room(added, disk_percent_max);
  }
}

void Layout::add_topics() {
  constexpr std::size_t entries_per_replica_max = 8;
  std::size_t entries = 0;
  for (PartitionIndex first = 0; first < partition_count(); first = topics_.back().end) {
    Topic added{first, first};
    std::size_t replicas = 0;
    for (; added.end < partition_count() && partition(added.end).name.topic == partition(first).name.topic; ++added.end)
      replicas += partition(added.end).replicas.size();
    if (replicas * entries_per_replica_max >= nodes_.size())
      added.shares = std::exchange(entries, entries + nodes_.size());
    topic_of_.resize(added.end, topic_count());
    topics_.push_back(added);
  }
  shares_.resize(entries);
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
    sums.leaders += static_cast<double>(each.load.leaders);
    sums.leader_traffic += each.load.leader_traffic;
  }
  const auto count = static_cast<double>(std::max<std::size_t>(by_bytes_.size(), 1));
  return {sums.bytes / count, sums.replicas / count, sums.traffic / count, sums.leaders / count,
          sums.leader_traffic / count};
}

Share Layout::share(TopicIndex topic, BrokerIndex broker) const {
  const Topic& range = topics_[topic];
  if (range.shares != SIZE_MAX) return shares_[range.shares + broker];
  Share counted;
  for (PartitionIndex index = range.first; index < range.end; ++index) {
    if (!holds(broker, index)) continue;
    ++counted.replicas;
    if (leader(index) == broker) ++counted.leaders;
  }
  return counted;
}

Means Layout::mean_share(TopicIndex topic) const {
  const Topic& range = topics_[topic];
  const auto count = static_cast<double>(std::max<std::size_t>(by_bytes_.size(), 1));
  return {.replicas = static_cast<double>(starts_[range.end] - starts_[range.first]) / count,
          .leaders = static_cast<double>(range.end - range.first) / count};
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

bool Layout::may_take(BrokerIndex broker, PartitionIndex index) const {
  return !holds(broker, index) && (may_return_[index] || !held_at_start(broker, index));
}

bool Layout::has_room(BrokerIndex broker, PartitionIndex index, Reserve reserve) const {
  const Node& node = nodes_[broker];
  const std::int64_t room = node.room - (reserve == Reserve::spared ? node.reserve : 0);
  return partition(index).bytes <= std::min(room, node.replica_bytes_max);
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
  const Partition& its = partition(index);
  if (its.mobility != Mobility::free || its.leader == no_node) return false;
  const bool has_offline = !its.offline.empty();
  for (std::size_t i = starts_[index], end = starts_[index + 1]; i < end; ++i) {
    const Node& holder = nodes_[replicas_[i].broker];
    if (replicas_[i].broker != departing && !holder.is_open) return false;
    if (has_offline && its.offline_on(holder.broker.id) != nullptr) return false;
  }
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
  if (const std::size_t table = topics_[topic_of_[index]].shares; table != SIZE_MAX)
    shares_[table + broker].replicas += sign;
}

void Layout::account_leader(PartitionIndex index, int sign) {
  Load& load = nodes_[leader(index)].load;
  load.leaders += sign;
  load.leader_traffic += sign * partition(index).traffic;
  if (const std::size_t table = topics_[topic_of_[index]].shares; table != SIZE_MAX)
    shares_[table + leader(index)].leaders += sign;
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
