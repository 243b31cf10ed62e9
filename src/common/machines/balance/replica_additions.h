// Chooses the brokers for additional replicas of existing partitions. Pure.
#pragma once

#include <map>

#include "common/machines/balance/cluster.h"

namespace highwater::balance {

class ReplicaAdditions {
 public:
  void set_rack(NodeId broker, const std::string& rack) { racks_[broker] = rack; }
  void count_existing(const Replicas& replicas);

  // Appends to `replicas`, so the preferred leader stays. Prefers another rack, then the broker with the fewest
  // replicas. Returns false if there are too few candidates.
  bool extend(Replicas& replicas, std::size_t count, const Replicas& candidates);

 private:
  std::map<NodeId, std::string> racks_;
  std::map<NodeId, std::int64_t> loads_;
};

}  // namespace highwater::balance
