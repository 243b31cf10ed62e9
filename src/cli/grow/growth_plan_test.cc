#include "cli/grow/growth_plan.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

// Node 1 was alone, and the others have just joined.
GrowthEvidence joined_by(NodeId others) {
  GrowthEvidence evidence;
  for (NodeId id = 1; id <= 1 + others; ++id) {
    evidence.cluster.brokers.push_back({.id = id, .rack = {}});
    (id == 1 ? evidence.quorum.voters : evidence.quorum.observers)
        .push_back({id, Uuid::from_halves(1, static_cast<std::uint64_t>(id)), 0, 1000});
    evidence.brokers[id] = {"kafka" + std::to_string(id),
                            {{"process.roles", "broker,controller"},
                             {"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"},
                             {"controller.listener.names", "CONTROLLER"},
                             {min_in_sync_key, "1"}}};
  }
  for (const char* topic : {"Orders", "__transaction_state", "connect-offsets"})
    evidence.cluster.partitions.push_back({{topic, 0}, {1}, {1}, 1});
  evidence.own_min_in_sync = {{"__transaction_state", 1}};
  return evidence;
}

TEST_CASE("growth stops at three voters, and copies internal topics first and to other racks") {
  GrowthEvidence evidence = joined_by(3);
  evidence.cluster.brokers[2].rack = "b";
  evidence.cluster.brokers[3].rack = "c";
  evidence.quorum.observers.push_back({2, Uuid::from_halves(9, 9), 0, 5});
  const GrowthPlan plan = plan_growth(evidence, {});
  REQUIRE(plan.voters.size() == 2);
  CHECK((plan.voters[0].directory == Uuid::from_halves(1, 2)));
  CHECK(plan.voters[0].endpoints.at(0).host == "kafka2");
  CHECK(plan.copies.moves.at(2).partition.topic == "Orders");
  for (const balance::Move& move : plan.copies.moves) CHECK((move.to == balance::Replicas{1, 3, 4}));
  CHECK(plan.low_min_in_sync.size() == 2);
  CHECK(plan.warnings.empty());
}

TEST_CASE("growth never ends with two voters") {
  GrowthEvidence evidence = joined_by(2);
  evidence.brokers[3].settings["process.roles"] = "broker";
  const GrowthPlan plan = plan_growth(evidence, {});
  CHECK(plan.voters.empty());
  CHECK(plan.copies.moves.size() == 3);
  CHECK(plan.warnings.at(0).contains("only 1 of the recommended 3 voters"));
}

TEST_CASE("growth of the internal topics leaves the others and the cluster's default") {
  const GrowthPlan plan = plan_growth(joined_by(2), {.is_internal_only = true});
  CHECK(plan.copies.moves.size() == 2);
  CHECK_FALSE(plan.low_min_in_sync.contains(""));
}

TEST_CASE("growth does not begin if it could not end or would stop writes") {
  GrowthEvidence evidence = joined_by(2);
  evidence.cluster.partitions[0].replicas = {1, 2, 3};
  CHECK(plan_growth(evidence, {}).obstacle.contains("Orders-0 has too few in-sync replicas"));
  evidence.cluster.partitions[2].leader = no_node;
  CHECK(plan_growth(evidence, {}).obstacle.contains("connect-offsets-0 has no leader"));
  evidence.cluster.brokers[1].is_cordoned = true;
  CHECK(plan_growth(evidence, {}).obstacle.contains("the cluster has 2"));
}

}  // namespace
}  // namespace highwater::tools
