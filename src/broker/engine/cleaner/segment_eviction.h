// Chooses the uploaded segments that one core gives up while a disk is short of space, oldest first among all cores
// (machines/replica/eviction_order.h). LogRetention removes them, once it has seen their copies.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/replica/eviction_order.h"
#include "common/io/reactor.h"

namespace highwater::engine {

// The oldest local segments that are uploaded and end at or below `end`; at most as many as one confirmation covers.
std::vector<LogStore::Deletable> evictable_segments(Partition& partition, Offset end);

class SegmentEviction {
 public:
  SegmentEviction(io::Reactor& reactor, HostedPartitions& partitions) : reactor_(reactor), partitions_(partitions) {}

  // For each log that should make room, where its local records would begin.
  io::Task<std::map<TopicPartition, Offset>> choose();
  // Its copies could not be confirmed. For a while, other logs make room in its place.
  void pass_over(const TopicPartition& id);

 private:
  struct Candidate {
    replica::EvictionOrder::Segment segment;
    TopicPartition id;
    Offset end = 0;
  };

  io::Task<void> add_candidates(HostedPartition& hosted, std::vector<Candidate>& candidates);
  void offer(DiskBudget& budget, std::vector<Candidate>& candidates);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  std::map<DiskBudget*, std::size_t> members_;  // this core's number in each order
  std::map<TopicPartition, Instant> passed_over_until_;
};

}  // namespace highwater::engine
