#include "connect/runtime/cluster/assignor.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::connect {
namespace {

Jobs tasks(const std::string& connector, int count) {
  Jobs jobs;
  for (int task = 0; task < count; ++task) jobs.insert({connector, task});
  return jobs;
}

// Rebalances until nothing is revoked, and returns how many jobs were. No job may pass directly between two members.
int settle(Assignor& assignor, const Jobs& configured, Placement& running, std::int64_t now) {
  for (int round = 0, total = 0;; ++round) {
    REQUIRE(round < 2);
    const Placement next = assignor.assign(configured, running, now);
    int revoked = 0;
    for (const auto& [member, jobs] : running) {
      for (const JobId& job : jobs) {
        if (!configured.contains(job) || next.at(member).contains(job)) continue;
        ++revoked;
        REQUIRE(std::ranges::none_of(next, [&](const auto& other) { return other.second.contains(job); }));
      }
    }
    running = next;
    if (revoked == 0) return total;
    total += revoked;
  }
}

TEST_CASE("a new worker takes only the surplus, from each connector") {
  Jobs configured = tasks("a", 4);
  configured.merge(tasks("b", 4));
  Assignor assignor(0);
  Placement running{{"one", {}}};
  CHECK(settle(assignor, configured, running, 0) == 0);
  running["two"];
  CHECK(settle(assignor, configured, running, 0) == 4);
  CHECK(std::ranges::count(running["two"], "a", &JobId::connector) == 2);
}

TEST_CASE("the jobs of a worker that left wait until the deadline") {
  const Jobs configured = tasks("a", 4);
  Assignor assignor(1000);
  Placement running{{"one", {}}, {"two", {}}};
  settle(assignor, configured, running, 0);
  running.erase("two");
  settle(assignor, configured, running, 5000);
  CHECK(assignor.waiting().size() == 2);
  CHECK_FALSE(assignor.needs_rebalance(configured, 5999));
  CHECK(assignor.needs_rebalance(configured, 6000));
  settle(assignor, configured, running, 6000);
  CHECK(running["one"] == configured);
}

TEST_CASE("a job that two members claim stays with one") {
  const Jobs configured = tasks("a", 1);
  const Placement next = Assignor(0).assign(configured, {{"one", configured}, {"two", configured}}, 0);
  CHECK(next.at("one").size() + next.at("two").size() == 1);
}

TEST_CASE("a worker that returns does not take a job from the one that runs it") {
  const Jobs configured = tasks("a", 1);
  Assignor assignor(0);
  REQUIRE(assignor.assign(configured, {{"stayed", {}}}, 0).at("stayed") == configured);
  const Placement next = assignor.assign(configured, {{"returned", configured}, {"stayed", configured}}, 0);
  CHECK(next.at("stayed") == configured);
  CHECK(next.at("returned").empty());
}

TEST_CASE("after any changes two rebalances assign each job once and evenly") {
  Random random(29);
  Assignor assignor(0);
  Placement running{{"first", {}}};
  std::map<std::string, int> counts;
  for (int step = 0; step < 300; ++step) {
    const std::string name = std::to_string(random.below(6));
    if (random.below(2) == 0) {
      counts[name] = static_cast<int>(random.below(9));
    } else if (running.erase(name) == 0) {
      running[name];
    }
    Jobs configured;
    for (const auto& [connector, count] : counts) configured.merge(tasks(connector, count));
    settle(assignor, configured, running, step);
    std::vector<JobId> all;
    for (const auto& entry : running) {
      all.insert(all.end(), entry.second.begin(), entry.second.end());
      CHECK(entry.second.size() - configured.size() / running.size() <= 1);
    }
    std::ranges::sort(all);
    CHECK(std::ranges::equal(all, configured));
  }
}

}  // namespace
}  // namespace highwater::connect
