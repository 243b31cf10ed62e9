// What the planner knows about a cluster: a plain value, filled from admin requests or from the metadata image.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::balance {

using Replicas = std::vector<NodeId>;  // the preferred leader first

bool names(const Replicas& brokers, NodeId id);

struct PartitionName {
  std::string topic;
  std::int32_t index = 0;

  std::strong_ordering operator<=>(const PartitionName&) const = default;
  std::string text() const { return topic + '-' + std::to_string(index); }
};

// Bounds numbers from a peer, so that sums cannot overflow: 16 PiB.
inline constexpr std::int64_t disk_bytes_max = std::int64_t{1} << 54;

// A log directory that is online, and the file system that it lies in.
struct Disk {
  std::string path;
  bool is_cordoned = false;
  std::int64_t total_bytes = -1;  // -1: unknown
  std::int64_t usable_bytes = -1;

  // Bytes below the limit; negative above it.
  std::int64_t room(std::int32_t percent_max) const;
  // Between the limit and this many bytes below it, a disk neither receives nor sheds replicas.
  std::int64_t reserve() const;
};

// What a broker can take whichever directory it chooses for its new replicas.
std::int64_t certain_room(const std::vector<Disk>& disks, std::int32_t percent_max);

struct Broker {
  NodeId id = no_node;
  std::string rack;  // empty: none, or unknown
  bool is_up = true;
  bool is_leaving = false;   // is to be emptied
  bool is_cordoned = false;  // has no directory that accepts replicas
  bool is_avoided = false;   // moves onto it have just failed
  std::vector<Disk> disks = {};
};

// A replica that its running broker cannot use: its directory has failed, or it is damaged, or its disk is full.
struct OfflineReplica {
  NodeId broker = no_node;
  bool is_given_up = false;  // is to be replaced
  std::int64_t bytes = -1;   // of its log; -1 if the broker reports none
};

enum class Mobility : std::uint8_t {
  free,
  held,    // was placed manually; moves only off a leaving broker
  moving,  // is being reassigned; `replicas` is the target
};

struct Partition {
  PartitionName name;
  Replicas replicas;
  Replicas isr;
  NodeId leader = no_node;
  Mobility mobility = Mobility::free;
  std::int64_t bytes = 0;
  double traffic = 0;  // bytes per second that are written to it
  std::vector<OfflineReplica> offline = {};
  std::vector<std::pair<NodeId, std::size_t>> disks = {};  // positions in Broker::disks, other than 0
  Replicas origin = {};                                    // while it is moving: what a cancellation restores

  const OfflineReplica* offline_on(NodeId broker) const;
  std::size_t disk_on(NodeId broker) const;
  // Not if only new replicas are in sync, because going back would lose records.
  bool can_cancel_move() const;
};

struct Cluster {
  std::vector<Broker> brokers;        // one that only replica lists name counts as down
  std::vector<Partition> partitions;  // those of a topic are adjacent
  std::size_t hidden_topics = 0;      // have logs, but the caller may not describe them
};

}  // namespace highwater::balance
