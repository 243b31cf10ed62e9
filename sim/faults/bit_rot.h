// Bit rot where a node has promised durability: one bit of a record batch that lies wholly below the recovery point of
// its log, as the node's own checkpoint file says. Such damage must be refused, and neither be cut away nor handed out;
// so, when the bit is turned back, everything is there again. Bits that no checksum covers (a batch's offset, its
// leader epoch) are left alone: Kafka's format cannot tell them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/random.h"
#include "world/node_host.h"

namespace highwater::sim {

struct RottenBit {
  NodeHost* node = nullptr;
  std::string topic;
  std::int32_t partition = 0;
  std::string path;
  std::uint64_t offset = 0;
  int bit = 0;
  char sound_byte = 0;  // at `offset`; set by choose_bit()

  void flip() const { node->machine().disk().flip_bit(path, offset, bit); }
  // Also in the copies that a move to another log directory has made meanwhile.
  void turn_back() const;
};

// Nothing when the chosen directory has no such batch. Only topics of writers ("t0", "t1"...) are chosen: they stay.
std::optional<RottenBit> choose_bit(NodeHost& node, Random& random);

// A bit that the cluster has to repair: of a committed batch that is sound here and on a peer. It may lie in any field
// but the last byte of the leader epoch, where a flip can yield a neighbouring epoch that no replica can tell alone.
std::optional<RottenBit> choose_repairable_bit(NodeHost& node, const std::vector<NodeHost*>& peers, Random& random);

}  // namespace highwater::sim
