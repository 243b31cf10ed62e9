#include "broker/machines/liveness/reached_brokers.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

namespace highwater::liveness {
namespace {

// Brokers 1 to 3, with the epochs 10, 20 and 30.
struct ThreeBrokers {
  ThreeBrokers() { machine.set_unfenced({{1, 10}, {2, 20}, {3, 30}}); }
  void report(NodeId sender, std::optional<Reach> reach) {
    machine.on_report({{sender, sender * 10}, {}, false, std::move(reach)}, now);
  }
  std::vector<NodeId> reached_after(std::int64_t ms) {
    ReachedBrokers::Epochs reached = machine.tick(now);
    for (; ms > 0; ms -= FailureDetector::tick_interval.ms()) {
      now = now + FailureDetector::tick_interval;
      reached = machine.tick(now);
    }
    std::vector<NodeId> ids;
    for (const auto& [id, epoch] : reached) ids.push_back(id);
    return ids;
  }

  ReachedBrokers machine;
  Instant now;
};

TEST_CASE("a broker is reached until the last other broker withdraws its report") {
  ThreeBrokers cluster;
  CHECK(cluster.reached_after(0).empty());
  cluster.report(1, Reach{30, {}});
  CHECK(cluster.reached_after(0) == std::vector<NodeId>{2, 3});
  cluster.report(2, Reach{30, {}});
  cluster.report(1, Reach{30, {3}});
  CHECK(cluster.reached_after(0) == std::vector<NodeId>{1, 2, 3});
  cluster.report(2, Reach{30, {3}});
  CHECK(cluster.reached_after(0) == std::vector<NodeId>{1, 2});
}

TEST_CASE("a report says nothing of a registration that its sender has not seen") {
  ThreeBrokers cluster;
  cluster.report(1, Reach{20, {}});
  CHECK(cluster.reached_after(0) == std::vector<NodeId>{2});
  cluster.machine.set_unfenced({{1, 10}, {2, 40}, {3, 30}});
  CHECK(cluster.reached_after(0).empty());
}

TEST_CASE("the report of an earlier release, a fenced broker or a former process reaches nobody") {
  ThreeBrokers cluster;
  cluster.report(1, Reach{30, {}});
  SUBCASE("no reach") { cluster.report(1, std::nullopt); }
  SUBCASE("fenced") { cluster.machine.set_unfenced({{2, 20}, {3, 30}}); }
  SUBCASE("restarted") {
    cluster.machine.set_unfenced({{1, 40}, {2, 20}, {3, 30}});
    cluster.report(1, Reach{30, {}});
  }
  CHECK(cluster.reached_after(0).empty());
}

TEST_CASE("brokers that die together do not keep each other reached, however late their earlier reports were") {
  ThreeBrokers cluster;
  for (int round = 0; round < 5; ++round) {
    cluster.report(2, Reach{30, {1}});
    cluster.report(3, Reach{30, {1}});
    CHECK(cluster.reached_after(1'200) == std::vector<NodeId>{2, 3});
  }
  CHECK(cluster.reached_after(50).empty());
}

TEST_CASE("a stall of the controller neither ends a report nor brings one back") {
  ThreeBrokers cluster;
  cluster.report(1, Reach{30, {}});
  cluster.now = cluster.now + Duration::from_seconds(5);
  CHECK(cluster.reached_after(100) == std::vector<NodeId>{2, 3});
  CHECK(cluster.reached_after(1'200).empty());
  cluster.now = cluster.now + Duration::from_seconds(5);
  CHECK(cluster.reached_after(0).empty());
}

}  // namespace
}  // namespace highwater::liveness
