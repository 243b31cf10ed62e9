// The planner's working copy of a cluster. It keeps the load of each broker current while replicas and leaders move.
// Brokers and partitions are addressed by position. Internal to this module.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "common/machines/balance/planner.h"

namespace highwater::balance {

using BrokerIndex = std::uint32_t;
using PartitionIndex = std::uint32_t;
using TopicIndex = std::uint32_t;

struct Node {
  Broker broker;
  std::uint32_t rack = 0;
  bool is_open = false;  // accepts replicas
  Load load;             // leaders are the preferred ones
  // Space that departures free does not count, because they may end after the arrivals.
  std::int64_t room = 0;               // below the limit
  std::int64_t reserve = 0;            // the part of the room that only necessary moves use
  std::int64_t replica_bytes_max = 0;  // one replica lies on one disk
  std::vector<PartitionIndex> held;    // in random order, so that any stretch is a fair sample
  std::size_t cursor = 0;              // where the next search in `held` begins
};

struct Replica {
  BrokerIndex broker = 0;
  std::uint32_t position = 0;  // in the broker's `held`
};

struct Topic {
  PartitionIndex first = 0;
  PartitionIndex end = 0;
  std::size_t shares = SIZE_MAX;  // where its table begins; a small topic has none and is counted when asked
};

// What one broker has of one topic.
struct Share {
  std::int32_t replicas = 0;
  std::int32_t leaders = 0;
};

enum class Measure : std::uint8_t { bytes, replicas };
enum class Reserve : std::uint8_t { used, spared };

// Means over the open brokers.
struct Means {
  double bytes = 0;
  double replicas = 0;
  double traffic = 0;
  double leaders = 0;
  double leader_traffic = 0;
  // Below a megabyte, differences in size say nothing about the future.
  double byte_scale() const { return bytes > 1 << 20 ? bytes : 1 << 20; }
};

class Layout {
 public:
  using Ranking = std::set<std::pair<std::int64_t, BrokerIndex>>;

  Layout(const Cluster& cluster, std::int32_t disk_percent_max);

  std::vector<Node>& nodes() { return nodes_; }
  Node& node(BrokerIndex broker) { return nodes_[broker]; }
  const Node& node(BrokerIndex broker) const { return nodes_[broker]; }
  PartitionIndex partition_count() const { return static_cast<PartitionIndex>(cluster_.partitions.size()); }
  const Partition& partition(PartitionIndex index) const { return cluster_.partitions[index]; }
  std::span<const Replica> replicas(PartitionIndex index) const {
    return {replicas_.data() + starts_[index], starts_[index + 1] - starts_[index]};
  }
  BrokerIndex leader(PartitionIndex index) const { return replicas_[starts_[index]].broker; }
  // The open brokers, the emptiest first.
  const Ranking& ranking(Measure measure) const { return measure == Measure::bytes ? by_bytes_ : by_replicas_; }
  Means means() const;
  // Some brokers have a rack, and this one, which accepts replicas, has none. Otherwise no_node.
  NodeId broker_without_rack() const { return broker_without_rack_; }

  TopicIndex topic_count() const { return static_cast<TopicIndex>(topics_.size()); }
  const Topic& topic(TopicIndex topic) const { return topics_[topic]; }
  TopicIndex topic_of(PartitionIndex index) const { return topic_of_[index]; }
  Share share(TopicIndex topic, BrokerIndex broker) const;
  // Only its replicas and leaders.
  Means mean_share(TopicIndex topic) const;

  bool holds(BrokerIndex broker, PartitionIndex index) const;
  bool held_at_start(BrokerIndex broker, PartitionIndex index) const;
  bool may_take(BrokerIndex broker, PartitionIndex index) const;
  bool has_room(BrokerIndex broker, PartitionIndex index, Reserve reserve) const;
  // Whether a replica other than `except` is in the rack and stays there.
  bool uses_rack(PartitionIndex index, std::uint32_t rack, BrokerIndex except) const;
  bool keeps_racks(PartitionIndex index, BrokerIndex from, BrokerIndex to) const;
  // Whether the partition may change for the sake of evenness, if the replica on `departing` goes. The controller
  // refuses an assignment that names a cordoned broker, even one that has the replica already. While a replica is
  // offline, it may be needed and the others are all there is.
  bool is_adjustable(PartitionIndex index, BrokerIndex departing = UINT32_MAX) const;

  void move(PartitionIndex index, BrokerIndex from, BrokerIndex to);
  void lead(PartitionIndex index, BrokerIndex broker);
  // A replica leaves because of its directory. A move back to its broker would leave it in there.
  void forbid_return(PartitionIndex index) { may_return_[index] = false; }

  // Searches count their steps, and optional ones end with the budget, which is linear in the size of the cluster.
  void count_steps(std::size_t steps) { steps_ += steps; }
  std::uint64_t steps() const { return steps_; }
  bool has_budget() const { return steps_ < 2'000'000 + 200 * replicas_.size(); }
  // Where a goal that begins now must stop, so that the later ones have steps left.
  std::uint64_t end_of_allowance() const { return steps_ + 500'000 + 40 * replicas_.size(); }

 private:
  void add_nodes(std::int32_t disk_percent_max);
  void add_topics();
  void add_replicas();
  Replica& replica_on(BrokerIndex broker, PartitionIndex index);
  void account(PartitionIndex index, BrokerIndex broker, int sign);
  void account_leader(PartitionIndex index, int sign);

  const Cluster& cluster_;
  std::vector<Node> nodes_;  // by id
  std::vector<Replica> replicas_;
  std::vector<std::size_t> starts_;  // of each partition in replicas_, and the end
  std::vector<Topic> topics_;
  std::vector<TopicIndex> topic_of_;
  std::vector<Share> shares_;  // a table by broker for each large topic
  std::vector<bool> may_return_;
  NodeId broker_without_rack_ = no_node;
  Ranking by_bytes_;
  Ranking by_replicas_;
  std::uint64_t steps_ = 0;
};

}  // namespace highwater::balance
