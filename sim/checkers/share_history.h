// What the members of a share group were delivered and what they acknowledged. Sees only the brokers' responses.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/cluster/cluster.h"
#include "client/cluster/group_types.h"

namespace highwater::sim {

class ShareHistory {
 public:
  using Partition = client::GroupPartition;
  using Wrong = std::optional<std::string>;

  static constexpr std::int16_t delivery_limit = 10;
  // A delivery counts even if its response is lost or its member dies first. So many of the last ones may be unseen.
  static constexpr std::int16_t unseen_deliveries_max = 4;

  // `requested` is when the fetch was sent, and `leader` is whom it was sent to.
  Wrong delivered(const Partition& partition, Offset offset, std::int16_t count, Instant requested,
                  client::PartitionLeader leader);
  // An accept or a reject is about to be sent; then it is confirmed, refused for certain, or stays in doubt.
  void settling(const Partition& partition, Offset offset) { ++partitions_[partition].records[offset].settlements; }
  void confirmed(const Partition& partition, Offset offset, NodeId node, Instant now);
  void refused(const Partition& partition, Offset offset) { --partitions_[partition].records[offset].settlements; }
  void saw_leader(const Partition& partition, Epoch epoch);

  // The first record below `end` that is neither settled nor at the delivery limit.
  Wrong unfinished(const Partition& partition, Offset end) const;

 private:
  struct Record {
    std::int16_t delivery_count = 0;  // the highest
    std::int32_t settlements = 0;     // confirmed or in doubt
    Instant confirmed_at = Instant::never();
    NodeId confirmed_by = no_node;
  };
  struct PartitionHistory {
    std::map<Offset, Record> records;
    Epoch leader_epoch = no_epoch;  // the highest
  };

  std::map<Partition, PartitionHistory> partitions_;
};

}  // namespace highwater::sim
