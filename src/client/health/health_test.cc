#include "client/health/health.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <algorithm>

namespace highwater::client::health {

TEST_CASE("settings that could not be read may hide an unfinished restore") {
  Observation seen;
  seen.quorum->leader = 1;
  seen.quorum->voters.push_back({.id = 1, .last_caught_up_timestamp = 50'000});
  REQUIRE(evaluate(seen).status == Status::healthy);
  seen.are_restores_unknown = true;
  CHECK(evaluate(seen).problems.at(0).code == "state_unknown");
}

TEST_CASE("controllers that do not vote are reported if they would make the quorum tolerate a failure") {
  Observation seen;
  seen.quorum->leader = 1;
  seen.quorum->voters.push_back({.id = 1, .last_caught_up_timestamp = 50'000});
  for (const NodeId id : {2, 3}) seen.quorum->observers.push_back({.id = id, .last_fetch_timestamp = 49'000});
  const auto missing = [&] {
    const Health health = evaluate(seen);
    const auto found = std::ranges::find(health.problems, "controllers_not_voting", &Problem::code);
    return found == health.problems.end() ? std::vector<std::string>() : found->examples;
  };
  const std::vector<std::string> both{"2", "3"};
  REQUIRE(missing().empty());

  SUBCASE("nodes with both roles") {
    for (const NodeId id : {2, 3}) seen.cluster.nodes.push_back({.id = id});
    seen.listed_controllers = 3;
    CHECK(missing().empty());
    seen.observers_with_controller_role = {2};
    CHECK(missing().empty());
    seen.observers_with_controller_role = {2, 3};
    CHECK(missing() == both);
    for (const NodeId id : {4, 5}) seen.quorum->voters.push_back({.id = id, .last_caught_up_timestamp = 50'000});
    CHECK(missing().empty());
  }
  SUBCASE("separate controllers") {
    seen.listed_controllers = 3;
    CHECK(missing() == both);
    CHECK(evaluate(seen).status == Status::degraded);
    seen.quorum->observers.back().last_fetch_timestamp = 30'000;
    CHECK(missing().empty());
  }
}

TEST_CASE("each fault is reported with its severity") {
  Observation seen;
  seen.quorum->leader = 1;
  for (const NodeId id : {1, 2, 3}) {
    seen.cluster.nodes.push_back({.id = id});
    seen.directories[id]->push_back(
        {.path = "/data", .total_bytes = 100, .usable_bytes = 11, .fault = api::DirectoryFault::none});
    seen.quorum->voters.push_back({.id = id, .last_caught_up_timestamp = 50'000});
  }
  seen.min_isr["t"] = 2;
  auto& partition = seen.topics["t"]->partitions.emplace_back();
  partition = {.leader = 1, .replicas = {1, 2, 3}, .isr = {1, 2, 3}};
  const auto verdict = [&] {
    const Health health = evaluate(seen);
    std::string text(status_name(health.status));
    for (const Problem& problem : health.problems) {
      text += " " + problem.code;
      CHECK(problem.remedy.empty() != problem.causes.empty());
      for (const auto& [cause, affected] : problem.causes)
        text += fmt::format(":{}@{}", text_of(cause).code, affected.at(0).broker);
    }
    return text;
  };
  const auto add_fault = [&](NodeId broker, api::ReplicaFault fault) {
    seen.directories[broker]->front().logs.push_back({.topic = "t", .fault = fault});
  };
  const std::unexpected timeout(admin::Error{.cause = ClientError::of(link::LinkError::timed_out)});
  REQUIRE(verdict() == "healthy");

  SUBCASE("logs that a start has left closed") {
    add_fault(1, api::ReplicaFault::unchecked);
    CHECK(verdict() == "degraded logs_unchecked");
  }
  SUBCASE("TLS stores") {
    seen.refused_stores[1]->clear();
    CHECK(verdict() == "healthy");
    seen.refused_stores[2]->push_back("SSL");
    CHECK(verdict() == "degraded tls_stores_refused");
    seen.refused_stores[2] = timeout;
    CHECK(verdict() == "degraded state_unknown");
  }
  SUBCASE("partitions") {
    partition.isr = {1, 2};
    CHECK(verdict() == "degraded under_replicated");
    seen.adding[{"t", 0}] = 1;
    CHECK(verdict() == "healthy");
    partition.isr = {1};
    CHECK(verdict() == "critical under_min_isr:replica_behind@2");
    seen.refused[{"t", 0}] = api::ErrorCode::offset_not_available;
    CHECK(verdict() == "critical under_min_isr:replica_behind@2");
    partition.leader = no_node;
    CHECK(verdict() == "critical offline_partitions:no_eligible_replica@-1");
    add_fault(2, api::ReplicaFault::suspect);
    CHECK(verdict() == "critical offline_partitions:suspect_log@2");
    seen.directories.erase(3);
    CHECK(verdict() == "critical offline_partitions:broker_awaited@3 brokers_down");
    seen.directories.erase(1);
    CHECK(verdict() == "critical offline_partitions:broker_down@1 brokers_down");
  }
  SUBCASE("of the brokers that are down, those are named that can end the outage") {
    partition = {.replicas = {1, 2, 3}, .eligible = admin::Replicas{3}};
    seen.directories.erase(2);
    seen.directories.erase(3);
    const auto awaited = [&] { return examples_of(evaluate(seen).problems.at(0).causes.at(Cause::broker_awaited)); };
    CHECK(awaited() == std::vector<std::string>{"t-0 on broker 3"});
    partition.eligible->clear();
    CHECK(awaited() == std::vector<std::string>{"t-0 on broker 2", "t-0 on broker 3"});
  }
  SUBCASE("stuck dead letters hide no fault of the log") {
    add_fault(1, api::ReplicaFault::dead_letters_stuck);
    CHECK(verdict() == "degraded dead_letters_stuck");
    add_fault(1, api::ReplicaFault::under_repair);
    CHECK(verdict() == "critical unreadable_partitions:under_repair@1 dead_letters_stuck");
  }
  SUBCASE("a replica that is being added raises the minimum") {
    partition = {.leader = 1, .replicas = {1, 2}, .isr = {1}};
    seen.adding[{"t", 0}] = 1;
    CHECK(verdict() == "critical under_min_isr:replica_behind@2");
  }
  SUBCASE("leaders that refuse or do not respond") {
    seen.refused[{"t", 0}] = api::ErrorCode::not_leader_or_follower;
    CHECK(verdict() == "critical offline_partitions:leader_not_ready@1");
    seen.refused[{"t", 0}] = api::ErrorCode::kafka_storage_error;
    CHECK(verdict() == "critical offline_partitions:log_offline@1");
    seen.directories[1]->push_back({.code = api::ErrorCode::kafka_storage_error});
    CHECK(verdict() == "critical offline_partitions:log_dir_offline@1 log_dirs_offline");
    add_fault(1, api::ReplicaFault::suspect);
    CHECK(verdict() == "critical offline_partitions:suspect_log@1 log_dirs_offline");
    seen.silent_leaders = {1};
    partition.isr = {1};  // nothing can catch up with this leader
    CHECK(verdict() == "critical offline_partitions:broker_unreachable@1 brokers_unreachable");
  }
  SUBCASE("disks that cannot be written") {
    seen.directories[3]->front().usable_bytes = 0;
    CHECK(verdict() == "degraded disks_almost_full");
    seen.directories[2]->front().fault = api::DirectoryFault::stalled;
    CHECK(verdict() == "critical unwritable_partitions:disk_full@3 disks_almost_full log_dirs_stalled");
    seen.directories[1]->front().fault = api::DirectoryFault::full;
    CHECK(verdict() == "critical unwritable_partitions:disk_full@1 disks_almost_full log_dirs_stalled");
  }
  SUBCASE("only the logs in the full directory count") {
    seen.directories[1]->push_back({.total_bytes = 100, .usable_bytes = 0});
    CHECK(verdict() == "degraded disks_almost_full");
    seen.directories[1]->back().logs.push_back({.topic = "t"});
    CHECK(verdict() == "critical unwritable_partitions:disk_full@1 disks_almost_full");
  }
  SUBCASE("damage") {
    add_fault(2, api::ReplicaFault::under_repair);
    CHECK(verdict() == "degraded replicas_damaged");
    add_fault(1, api::ReplicaFault::no_good_copy);
    CHECK(verdict() == "critical unreadable_partitions:no_good_copy@1 replicas_damaged");
  }
  SUBCASE("tiered storage") {
    add_fault(2, api::ReplicaFault::other_store);
    add_fault(3, api::ReplicaFault::store_failing);
    CHECK(verdict() == "degraded tiered_storage:other_store@2:store_failing@3");
    add_fault(1, api::ReplicaFault::remote_unreadable);
    CHECK(verdict().starts_with("critical unreadable_partitions:remote_records_missing@1 tiered_storage"));
  }
  SUBCASE("remote objects that cannot be read") {
    add_fault(2, api::ReplicaFault::objects_inaccessible);
    CHECK(verdict() == "degraded tiered_storage:objects_inaccessible@2");
    add_fault(1, api::ReplicaFault::remote_read_fails);
    CHECK(verdict().starts_with("critical unreadable_partitions:remote_read_fails@1 tiered_storage"));
  }
  SUBCASE("what could not be checked is not healthy") {
    SUBCASE("a topic") { seen.topics["u"] = timeout; }
    SUBCASE("the metadata log") { seen.is_quorum_out_of_space = timeout; }
    SUBCASE("log directories") {
      seen.directories[1] =
          std::unexpected(admin::Error{.cause = ClientError::of(api::ErrorCode::unknown_server_error)});
    }
    CHECK(verdict() == "degraded state_unknown");
  }
  SUBCASE("brokers and disks") {
    seen.directories[1]->front().usable_bytes = 10;
    seen.directories[1]->push_back({.code = api::ErrorCode::kafka_storage_error});
    seen.directories[2] = timeout;
    seen.directories.erase(3);
    CHECK(verdict() == "degraded brokers_down brokers_unreachable disks_almost_full log_dirs_offline");
  }
  SUBCASE("controllers") {
    seen.quorum->voters[2].last_caught_up_timestamp = -1;
    CHECK(verdict() == "degraded controllers_behind");
    seen.is_quorum_out_of_space = true;
    CHECK(verdict() == "critical controller_cannot_commit controllers_behind");
    seen.quorum = timeout;
    CHECK(verdict() == "critical no_controller");
  }
  SUBCASE("missing rights are no fault") {
    const std::unexpected denied(admin::Error{.cause = ClientError::of(api::ErrorCode::cluster_authorization_failed)});
    seen.quorum = denied;
    seen.directories[1] = denied;
    CHECK(verdict() == "healthy");
    CHECK(to_json(evaluate(seen))["skipped"].dump() == R"(["controllers","log directories"])");
  }
}

}  // namespace highwater::client::health
