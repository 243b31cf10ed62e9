// The metadata of one partition that has a replica on this node. Built from the metadata image and passed to
// ReplicaManager::assign().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

struct Assignment {
  TopicPartition partition;
  std::string topic;  // for the directory's name and for messages
  Uuid directory;     // zero: any
  NodeId leader = no_node;
  Epoch leader_epoch = no_epoch;
  std::int32_t partition_epoch = -1;  // incremented by every change, including a new leader
  std::vector<NodeId> replicas;
  std::vector<NodeId> in_sync;
  // The replicas that a reassignment adds, and those it removes once the new ones are in sync (KIP-455).
  std::vector<NodeId> adding;
  std::vector<NodeId> removing;
  // Eligible leader replicas: outside the ISR, but known to hold every committed record (KIP-966).
  std::vector<NodeId> eligible;
  // `recovering` after an unclean election, until the new leader reports that it has recovered (KIP-704).
  metadata::LeaderRecovery recovery = metadata::LeaderRecovery::recovered;
};

// A log that is not in the directory that its assignment names.
struct MisplacedLog {
  TopicPartition partition;
  std::size_t directory = 0;  // where it is
  bool is_lost = false;       // to be reported as lying in a lost directory instead
};

}  // namespace highwater::engine
