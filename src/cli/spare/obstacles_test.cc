#include "cli/spare/obstacles.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

using Sentences = std::vector<std::string>;

// Three voters and four brokers, of which the first three have the topic.
SpareEvidence sound_cluster() {
  SpareEvidence evidence{.min_in_sync = {{"orders", 2}}, .quorum = {.leader = 1}, .earlier_time = 10'000};
  evidence.topics["orders"].partitions = {{.leader = 1, .replicas = {1, 2, 3}, .isr = {1, 2, 3}}};
  for (const NodeId id : {1, 2, 3, 4}) evidence.health.brokers[id].state = "up";
  for (const NodeId id : {1, 2, 3})
    evidence.quorum.voters.push_back({.id = id, .last_fetch_timestamp = 10'500, .last_caught_up_timestamp = 10'500});
  return evidence;
}

TEST_CASE("a replica that is behind keeps the other replicas' nodes running, but not its own") {
  SpareEvidence evidence = sound_cluster();
  CHECK(find_obstacles(evidence, std::nullopt).passing.empty());
  evidence.topics["orders"].partitions[0].isr = {1, 2};
  for (const auto node : {std::optional<NodeId>(1), std::optional<NodeId>()})
    CHECK(find_obstacles(evidence, node).passing == Sentences{"Broker 3 is not in sync in orders-0."});
  for (const NodeId node : {3, 4}) CHECK(find_obstacles(evidence, node).passing.empty());
}

TEST_CASE("a broker in the ISR does not count if it is silent or full") {
  SpareEvidence evidence = sound_cluster();
  evidence.health.brokers[2].state = "unreachable";
  evidence.health.brokers[3].disk_used_percent = 100;
  CHECK(find_obstacles(evidence, 1).passing == Sentences{"Broker 2 does not respond.", "Broker 3 has a full disk."});
}

TEST_CASE("a voter that has just stopped matters only if the majority depends on it") {
  SpareEvidence evidence = sound_cluster();
  evidence.quorum.voters[2].last_fetch_timestamp = 9'900;
  CHECK(find_obstacles(evidence, 2).passing == Sentences{"Controller 3 is down or behind."});
  for (const NodeId node : {3, 4}) CHECK(find_obstacles(evidence, node).passing.empty());
  for (const NodeId id : {5, 6})
    evidence.quorum.voters.push_back({.id = id, .last_fetch_timestamp = 10'500, .last_caught_up_timestamp = 10'500});
  CHECK(find_obstacles(evidence, 2).passing.empty());
}

TEST_CASE("no wait helps a topic or a quorum that needs all its nodes") {
  SpareEvidence evidence = sound_cluster();
  CHECK(find_obstacles(evidence, 1).lasting.empty());
  evidence.min_in_sync["orders"] = 3;
  evidence.quorum.voters.pop_back();
  CHECK(find_obstacles(evidence, 1).lasting.size() == 2);
  CHECK(find_obstacles(evidence, 3).lasting.size() == 1);
  CHECK(find_obstacles(evidence, 4).lasting.empty());
}

TEST_CASE("only problems that a stop would make worse are obstacles") {
  SpareEvidence evidence = sound_cluster();
  evidence.health.problems = {{.code = "disks_almost_full", .summary = "Almost full"},
                              {.code = "replicas_damaged", .summary = "Damaged", .examples = {"orders-0"}}};
  CHECK(find_obstacles(evidence, 1).passing == Sentences{"Damaged, such as orders-0."});
}

}  // namespace
}  // namespace highwater::tools
