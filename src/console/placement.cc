#include "console/placement.h"

#include <algorithm>
#include <utility>

namespace highwater::console {
namespace {

class Planner {
 public:
  explicit Planner(const Racks& brokers) : brokers_(brokers) {}

  void keep(std::vector<NodeId>& replicas, std::size_t count) {
    std::erase_if(replicas, [&](NodeId broker) { return !brokers_.contains(broker); });
    if (replicas.size() > count) replicas.resize(count);
    for (const NodeId broker : replicas) ++load_[broker];
  }

  void fill(std::vector<NodeId>& replicas, std::size_t count) {
    while (replicas.size() < count) {
      replicas.push_back(best_broker(replicas));
      ++load_[replicas.back()];
    }
  }

  // Each move reduces rack sharing, or else the imbalance, so repeating this terminates.
  bool improve(std::vector<NodeId>& replicas) {
    bool has_moved = false;
    for (std::size_t i = replicas.size(); i-- > 0;) {
      std::vector<NodeId> others = replicas;
      others.erase(others.begin() + static_cast<std::ptrdiff_t>(i));
      --load_[replicas[i]];
      if (const NodeId best = best_broker(others); cost(best, others) < cost(replicas[i], others)) {
        replicas[i] = best;
        has_moved = true;
      }
      ++load_[replicas[i]];
    }
    return has_moved;
  }

 private:
  std::pair<std::ptrdiff_t, int> cost(NodeId broker, const std::vector<NodeId>& others) {
    const std::string& rack = brokers_.at(broker);
    const auto shares_rack = [&](NodeId other) { return !rack.empty() && brokers_.at(other) == rack; };
    return {std::ranges::count_if(others, shares_rack), load_[broker]};
  }

  NodeId best_broker(const std::vector<NodeId>& others) {
    NodeId best = no_node;
    for (const auto& [broker, rack] : brokers_)
      if (std::ranges::count(others, broker) == 0 && (best == no_node || cost(broker, others) < cost(best, others)))
        best = broker;
    return best;
  }

  const Racks& brokers_;
  std::map<NodeId, int> load_;
};

void balance_leaders(Placement& placement) {
  std::map<NodeId, int> leaders;
  for (const auto& replicas : placement) ++leaders[replicas.front()];
  for (bool has_changed = true; std::exchange(has_changed, false);) {
    for (auto& replicas : placement) {
      --leaders[replicas.front()];
      const auto best = std::ranges::min_element(replicas, {}, [&](NodeId broker) { return leaders[broker]; });
      has_changed |= best != replicas.begin();
      std::iter_swap(replicas.begin(), best);
      ++leaders[replicas.front()];
    }
  }
}

}  // namespace

Placement plan_placement(Placement current, const Racks& brokers, std::optional<std::size_t> replica_count) {
  Planner planner(brokers);
  std::vector<std::size_t> counts;
  for (auto& replicas : current) {
    counts.push_back(replica_count.value_or(std::max<std::size_t>(replicas.size(), 1)));
    planner.keep(replicas, counts.back());
  }
  for (std::size_t i = 0; i < current.size(); ++i) planner.fill(current[i], counts[i]);
  for (bool has_moved = true; std::exchange(has_moved, false);)
    for (auto& replicas : current) has_moved |= planner.improve(replicas);
  balance_leaders(current);
  return current;
}

}  // namespace highwater::console
