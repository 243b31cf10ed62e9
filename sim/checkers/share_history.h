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
  enum class Verdict : std::uint8_t { accept, reject };

  static constexpr std::int16_t delivery_limit = 10;
  // A delivery counts even if its response is lost or its member dies first. So many of the last ones may be unseen.
  static constexpr std::int16_t unseen_deliveries_max = 4;

  // `requested` is when the fetch was sent, and `leader` is whom it was sent to.
  Wrong delivered(const Partition& partition, Offset offset, std::int16_t count, Instant requested,
                  client::PartitionLeader leader);
  // An accept or a reject is about to be sent; then it is confirmed, refused for certain, or stays in doubt.
  void settling(const Partition& partition, Offset offset, Verdict verdict);
  void confirmed(const Partition& partition, Offset offset, NodeId node, Instant now);
  void refused(const Partition& partition, Offset offset, Verdict verdict);
  void saw_leader(const Partition& partition, Epoch epoch);

  // The first record below `end` that is neither settled nor at the delivery limit.
  Wrong unfinished(const Partition& partition, Offset end) const;

  // The dead-letter topic names this record, which must have been rejected or have reached the delivery limit.
  Wrong dead_letter(const Partition& partition, Offset offset, std::int64_t count);
  // When all records are finished: the first that nobody can have accepted and that has no dead letter.
  Wrong lost_dead_letter() const;
  std::uint64_t dead_letters() const { return dead_letters_; }
  std::uint64_t repeated_dead_letters() const { return repeated_dead_letters_; }

 private:
  struct Record {
    std::int16_t delivery_count = 0;  // the highest
    std::int32_t settlements = 0;     // confirmed or in doubt
    std::int32_t accepts = 0;         // of those
    bool was_rejected = false;
    bool has_dead_letter = false;
    Instant confirmed_at = Instant::never();
    NodeId confirmed_by = no_node;
  };
  struct PartitionHistory {
    std::map<Offset, Record> records;
    Epoch leader_epoch = no_epoch;  // the highest
  };

  std::map<Partition, PartitionHistory> partitions_;
  std::uint64_t dead_letters_ = 0;  // without the repeated ones
  std::uint64_t repeated_dead_letters_ = 0;
};

}  // namespace highwater::sim
