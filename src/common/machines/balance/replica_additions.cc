#include "common/machines/balance/replica_additions.h"

#include <algorithm>
#include <tuple>

namespace highwater::balance {

void ReplicaAdditions::count_existing(const Replicas& replicas) {
  for (const NodeId broker : replicas) ++loads_[broker];
}

bool ReplicaAdditions::extend(Replicas& replicas, std::size_t count, const Replicas& candidates) {
  const auto cost = [&](NodeId broker) {
    const auto in_rack = std::ranges::count_if(replicas, [&](NodeId id) { return racks_[id] == racks_[broker]; });
    return std::tuple(names(replicas, broker), in_rack, loads_[broker]);
  };
  while (replicas.size() < count) {
    const auto best = std::ranges::min_element(candidates, {}, cost);
    if (best == candidates.end() || names(replicas, *best)) return false;
    replicas.push_back(*best);
    ++loads_[*best];
  }
  return true;
}

}  // namespace highwater::balance
