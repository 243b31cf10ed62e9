#include "client/health/checks.h"

#include <doctest/doctest.h>

namespace highwater::client::health {
namespace {

// Three sound nodes in three racks, with the topic "t".
Observation production_cluster() {
  Observation seen{.options = {Depth::production, "-b X"}};
  seen.quorum->leader = 1;
  for (const NodeId id : {1, 2, 3}) {
    seen.cluster.nodes.push_back({.id = id, .rack = std::to_string(id)});
    seen.directories[id]->push_back({.path = "/data",
                                     .total_bytes = 100,
                                     .usable_bytes = 50,
                                     .fault = api::DirectoryFault::none,
                                     .file_system = "xfs"});
    seen.facts[id].open_files_max = 1 << 20;
    seen.settings[id].push_back({"node.id", std::to_string(id), api::ConfigSource::file});
    seen.quorum->voters.push_back({.id = id, .last_caught_up_timestamp = 50'000});
  }
  seen.min_isr["t"] = 2;
  seen.topics["t"]->partitions.push_back({.leader = 1, .replicas = {1, 2, 3}, .isr = {1, 2, 3}});
  return seen;
}

std::string codes_of(const Observation& seen) {
  const Health health = evaluate(seen);
  std::string text(status_name(health.status));
  for (const Problem& problem : health.problems) text += " " + problem.code;
  for (const Problem& advice : health.advice) text += " +" + advice.code;
  return text;
}

}  // namespace

TEST_CASE("the fencings that several brokers have seen are one note for each broker, and no advice") {
  Observation seen = production_cluster();
  CHECK(evaluate(seen).notes.empty());
  seen.facts[1].fencings = {{2, {1, 600'000}}, {3, {5, 40'000}}};
  seen.facts[2].fencings = {{3, {2, 12'000}}};
  CHECK(codes_of(seen) == "healthy");
  const std::vector<std::string> notes = evaluate(seen).notes;
  REQUIRE(notes.size() == 3);
  CHECK(notes[0] == "Broker 2 was fenced once in the last hour without a clean stop, 10 min ago.");
  CHECK(notes[1] == "Broker 3 was fenced 5 times in the last hour without a clean stop, most recently 12 s ago.");
  CHECK(notes[2].starts_with("A broker is fenced when"));
}

TEST_CASE("uneven leaders are a note with the command, if an election would help") {
  Observation seen = production_cluster();
  admin::PartitionDescription& partition = seen.topics["t"]->partitions.front();
  partition.leader = 2;
  CHECK(codes_of(seen) == "healthy");
  CHECK(evaluate(seen).notes.at(0) ==
        "The leaders are uneven: other brokers lead 1 of the 1 partitions that prefer broker 1. To elect the preferred "
        "leaders now, run: highwater leader-election -b X --election-type preferred --all-topic-partitions");
  SUBCASE("the preferred leader is out of sync") { partition.isr = {2, 3}; }
  SUBCASE("it is down") { seen.directories.erase(1); }
  SUBCASE("it leads nine in ten of its partitions") {
    for (std::int32_t index = 1; index < 10; ++index)
      seen.topics["t"]->partitions.push_back({.index = index, .leader = 1, .replicas = {1, 2, 3}, .isr = {1, 2, 3}});
  }
  CHECK(evaluate(seen).notes.empty());
}

TEST_CASE("survival counts the voters and replicas that are in sync") {
  Observation seen = production_cluster();
  REQUIRE(codes_of(seen) == "healthy");
  REQUIRE(evaluate(seen).production->survives_rack_loss == true);
  SUBCASE("a minimum that leaves no spare replica") {
    seen.min_isr["t"] = 3;
    CHECK(codes_of(seen) == "healthy +node_loss_stops_topics");
    CHECK(evaluate(seen).production->survives_rack_loss == false);
  }
  SUBCASE("a node that is behind") {
    seen.topics["t"]->partitions[0].isr = {1, 2};
    seen.quorum->voters[2].last_caught_up_timestamp = 0;
    CHECK(codes_of(seen).ends_with(" +node_loss_stops_quorum +node_loss_stops_topics"));
  }
  SUBCASE("two nodes in one rack") {
    seen.cluster.nodes[2].rack = "2";
    CHECK(codes_of(seen) == "healthy +rack_loss_stops_quorum +rack_loss_stops_topics");
    CHECK(evaluate(seen).production->survives_node_loss == true);
  }
  SUBCASE("what is unknown is not survived") {
    SUBCASE("a minimum") { seen.min_isr.clear(); }
    SUBCASE("the rack of a broker") { seen.cluster.nodes[2].rack.reset(); }
    SUBCASE("the rack of a controller") { seen.quorum->voters[2].id = 100; }
    CHECK(!evaluate(seen).production->survives_rack_loss.has_value());
  }
}

TEST_CASE("hosts and settings give advice only for production") {
  Observation seen = production_cluster();
  seen.clocks = {{1, {60'000, 60'010}}, {2, {52'000, 60'005}}};  // our own clock is wrong, and one answer was slow
  REQUIRE(codes_of(seen) == "healthy");
  seen.clocks[3] = {0, 10};
  seen.facts[1] = {.open_files_max = 1024, .memory_bytes = 256 << 20};
  seen.directories[2]->front().file_system = "overlay";
  seen.directories[3]->front().last_sync_us = 60'000;
  seen.settings[1].push_back({"message.max.bytes", "1", api::ConfigSource::file});
  seen.settings[2].push_back({"message.max.bytes", "2"});
  CHECK(codes_of(seen) ==
        "healthy +settings_differ +open_file_limit +memory_limit +file_system +sync_time +clocks_differ");
  seen.options.depth = Depth::advice;
  CHECK(codes_of(seen) == "healthy");
}

TEST_CASE("a host that reports nothing is listed as not checked") {
  Observation seen = production_cluster();
  seen.facts[2] = {};
  CHECK(evaluate(seen).skipped == std::set<std::string>{"host of broker 2"});
}

TEST_CASE("a broker that its CPU quota throttles for a fifth of the time is named") {
  Observation seen = production_cluster();
  seen.facts[2].throttled_percent = 19;
  CHECK(codes_of(seen) == "healthy");
  seen.facts[2].throttled_percent = 20;
  CHECK(codes_of(seen) == "healthy +cpu_throttled");
}

TEST_CASE("a broker that is short of memory is named before it refuses anything") {
  Observation seen = production_cluster();
  seen.facts[2].memory_percent = 71;
  CHECK(codes_of(seen) == "healthy");
  seen.facts[2].memory_percent = 72;
  CHECK(codes_of(seen) == "healthy +memory_short");
  seen.facts[2].memory_percent = 80;
  CHECK(codes_of(seen) == "degraded memory_short");
}

TEST_CASE("delays are advice first, and then a problem") {
  Observation seen = production_cluster();
  seen.directories[2]->front().recent_sync_us = 100'000;
  seen.transactions->push_back({.id = "pay", .age_ms = 60'000, .partitions = {{{"t", 0}, 7, 107}}});
  CHECK(codes_of(seen) == "healthy +open_transaction +slow_disks");
  seen.directories[2]->front().recent_sync_us = 500'000;
  seen.transactions->front().age_ms = 900'000;
  CHECK(codes_of(seen) == "degraded open_transaction slow_disks");
}

TEST_CASE("a word of a remedy cannot run a command or control the terminal") {
  CHECK(shell_word("host:9092,b") == "host:9092,b");
  CHECK(shell_word("") == "''");
  CHECK(shell_word("a'$(b)") == R"x('a'\''$(b)')x");
  CHECK(shell_word("a\n'1") == R"($'a\012\0471')");
}

}  // namespace highwater::client::health
