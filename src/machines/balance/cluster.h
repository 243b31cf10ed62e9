// What the planner knows about a cluster: a plain value, filled from admin requests or from the metadata image.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "foundation/base/ids.h"

namespace highwater::balance {

using Replicas = std::vector<NodeId>;  // the preferred leader first

struct PartitionName {
  std::string topic;
  std::int32_t index = 0;

  std::strong_ordering operator<=>(const PartitionName&) const = default;
  std::string text() const { return topic + '-' + std::to_string(index); }
};

struct Broker {
  NodeId id = no_node;
  std::string rack;  // all brokers without one count as one rack
  bool is_up = true;
  bool is_leaving = false;        // is to be emptied
  bool is_cordoned = false;       // has no directory that accepts replicas
  std::int64_t total_bytes = -1;  // of the directories that accept replicas; -1: unknown
  std::int64_t usable_bytes = -1;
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
};

struct Cluster {
  std::vector<Broker> brokers;  // one that only replica lists name counts as down
  std::vector<Partition> partitions;
  std::size_t hidden_topics = 0;  // have logs, but the caller may not describe them
};

}  // namespace highwater::balance
