// Where the replicas of new partitions go when brokers are in racks.
#include "broker/machines/controller/replica_placement.h"

#include <set>
#include <string>

#include "broker/machines/controller/test_world.h"

namespace highwater::controller {
namespace {

using namespace world;

struct Racks : World {
  void join_in(NodeId id, std::string_view rack) {
    auto request = registration(id, 1);
    request.rack = rack;
    REQUIRE(register_broker(request).error_code == 0);
    REQUIRE(!beat(id, Wish::serve).is_fenced);
  }
  std::string rack_of(NodeId id) const { return *image->find_broker(id)->rack; }
};

}  // namespace

TEST_CASE("every partition has a replica in every rack, and leaders and replicas are spread evenly") {
  Racks world;
  for (const NodeId id : {1, 2, 3, 4, 5, 6}) world.join_in(id, std::string(1, static_cast<char>('a' + id % 3)));
  REQUIRE(world.create("t", 60, 3).error_code == 0);
  std::map<NodeId, int> led;
  std::map<NodeId, int> held;
  for (const auto& [index, partition] : world.image->find_topic("t")->partitions) {
    std::set<std::string> racks;
    for (const NodeId id : partition.replicas) {
      racks.insert(world.rack_of(id));
      ++held[id];
    }
    CHECK(racks.size() == 3);
    ++led[partition.leader];
  }
  for (const NodeId id : {1, 2, 3, 4, 5, 6}) {
    CHECK(led[id] == 10);
    CHECK(held[id] == 30);
  }
}

TEST_CASE("a fenced broker gets replicas only when the others do not suffice, and leads nothing") {
  Racks world;
  for (const NodeId id : {1, 2, 3}) world.join_in(id, "a");
  world.beat(3, World::Wish::stay_fenced);
  REQUIRE(world.create("two", 20, 2).error_code == 0);
  REQUIRE(world.create("three", 20, 3).error_code == 0);
  for (const auto& [index, partition] : world.image->find_topic("two")->partitions) {
    CHECK(std::ranges::find(partition.replicas, 3) == partition.replicas.end());
  }
  for (const auto& [index, partition] : world.image->find_topic("three")->partitions) {
    CHECK(partition.replicas.size() == 3);
    CHECK(partition.isr.size() == 2);
    CHECK(partition.leader != 3);
  }
  CHECK(world.create("four", 1, 4).error_code == code(ErrorCode::invalid_replication_factor));
}

TEST_CASE("a full broker gets replicas only when the others do not suffice, and leads only when all are full") {
  Racks world;
  for (const NodeId id : {1, 2, 3}) world.join_in(id, std::to_string(id));
  world.controller.set_full_brokers({3});
  REQUIRE(world.create("two", 20, 2).error_code == 0);
  REQUIRE(world.create("three", 20, 3).error_code == 0);
  for (const auto& [index, partition] : world.image->find_topic("two")->partitions)
    CHECK(std::ranges::count(partition.replicas, 3) == 0);
  for (const auto& [index, partition] : world.image->find_topic("three")->partitions) {
    CHECK(partition.replicas.size() == 3);
    CHECK(partition.leader != 3);
  }
  world.controller.set_full_brokers({1, 2, 3});
  CHECK(world.create("all", 3, 3).error_code == 0);
}

TEST_CASE("a partition keeps its racks although a whole rack is full") {
  Racks world;
  for (const NodeId id : {1, 2, 3}) world.join_in(id, id == 3 ? "b" : "a");
  world.controller.set_full_brokers({3});
  REQUIRE(world.create("t", 20, 2).error_code == 0);
  for (const auto& [index, partition] : world.image->find_topic("t")->partitions) CHECK(partition.replicas.back() == 3);
}

}  // namespace highwater::controller
