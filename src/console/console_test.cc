#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>

#include "console/placement.h"

namespace highwater::console {

TEST_CASE("a balanced placement stays as it is") {
  const Placement placement{{1, 2}, {2, 3}, {3, 1}};
  CHECK(plan_placement(placement, {{1, ""}, {2, ""}, {3, ""}}, std::nullopt) == placement);
}

TEST_CASE("a new broker gets its share and nothing else moves") {
  const Placement planned = plan_placement({{1}, {1}, {1}, {2}, {2}, {2}}, {{1, ""}, {2, ""}, {3, ""}}, std::nullopt);
  CHECK(planned == Placement{{3}, {1}, {1}, {3}, {2}, {2}});
}

TEST_CASE("plans use only the given brokers, spread over racks and are stable") {
  std::mt19937 random(7);
  for (int round = 0; round < 200; ++round) {
    const std::size_t racks = 1 + random() % 3;
    Racks brokers;
    for (NodeId id = 0; brokers.size() < 6; ++id) brokers[id] = std::to_string(static_cast<std::size_t>(id) % racks);
    Placement current(1 + random() % 40);
    for (auto& replicas : current)
      replicas = {static_cast<NodeId>(random() % 4), static_cast<NodeId>(4 + random() % 4)};
    const std::size_t count = 1 + random() % 4;
    const Placement planned = plan_placement(current, brokers, count);
    std::map<NodeId, int> load;
    for (const auto& replicas : planned) {
      std::set<std::string> used;
      for (const NodeId id : replicas) {
        used.insert(brokers.at(id));
        ++load[id];
      }
      CHECK(std::set(replicas.begin(), replicas.end()).size() == count);
      CHECK(used.size() == std::min(racks, count));
    }
    for (const auto& [id, rack] : brokers)
      for (const auto& [other, other_rack] : brokers)
        if (rack == other_rack) CHECK(load[id] - load[other] <= 1);
    CHECK(plan_placement(planned, brokers, count) == planned);
  }
}

}  // namespace highwater::console
