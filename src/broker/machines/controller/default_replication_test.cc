#include "broker/machines/controller/default_replication.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/machines/controller/test_world.h"
#include "common/machines/metadata/fsync_feature.h"
#include "common/machines/metadata/placement_features.h"
#include "common/machines/metadata/snapshot.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"

namespace highwater::controller {
namespace {

using world::World;

// A cluster that Highwater has formatted.
struct NewCluster : World {
  explicit NewCluster(NodeId brokers, const configs::ConfigMap& file = {}) : World(1, with_file(file)) {
    apply(default_replication_records());
    for (NodeId id = 1; id <= brokers; ++id) add_broker(id);
  }
  static ControllerSettings with_file(const configs::ConfigMap& file) {
    ControllerSettings result = settings();
    result.broker_configs = file;
    return result;
  }
  void add_broker(NodeId id, std::string_view feature = {}, std::int16_t level = 0) {
    auto request = registration(id, 1);
    request.features.push_back({metadata::fsync_feature, 0, 1});
    if (!feature.empty()) request.features.push_back({feature, 0, level});
    REQUIRE(register_broker(request).error_code == 0);
    REQUIRE(!beat(id, Wish::serve).is_fenced);
  }
  void set_cluster_minimum(std::string_view value) {
    messages::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(metadata::ResourceType::broker);
    auto& config = resource.configs.emplace_back();
    config.name = "min.insync.replicas";
    config.value = wire::Text(value);
    REQUIRE(take(controller.alter_configs(request)).responses.at(0).error_code == 0);
  }
};

// The replicas and the topic's own min.insync.replicas, as in "3/2", or "3/-" without one.
std::string created_shape(World& world, const messages::CreateTopicsRequest::CreatableTopic& topic,
                          const std::vector<NodeId>& voters = {}) {
  messages::CreateTopicsRequest request;
  request.topics.push_back(topic);
  REQUIRE(world.take(world.controller.create_topics(request, world.random, voters)).topics.at(0).error_code == 0);
  const auto& own = world.image->configs(metadata::ResourceType::topic, topic.name.view());
  const auto minimum = own.find("min.insync.replicas");
  return std::to_string(world.partition(topic.name.view()).replicas.size()) + "/" +
         (minimum == own.end() ? "-" : minimum->second);
}

std::string default_shape(World& world, std::string_view name = "t", const std::vector<NodeId>& voters = {}) {
  return created_shape(world, World::wish(name, 4, -1), voters);
}

TEST_CASE("a topic without a stated factor gets up to three replicas, and with three a minimum of two") {
  NewCluster cluster(1);
  CHECK(default_shape(cluster, "one") == "1/-");
  cluster.add_broker(2);
  CHECK(default_shape(cluster, "two") == "2/-");
  cluster.add_broker(3);
  CHECK(default_shape(cluster, "three") == "3/2");
  cluster.add_broker(4);
  CHECK(default_shape(cluster, "four") == "3/2");
  CHECK(created_shape(cluster, World::wish(api::group_offsets_topic, 50, 3)) == "3/2");
}

TEST_CASE("a broker that is stopping or down still gets its replica of a new topic") {
  NewCluster cluster(3);
  cluster.create("led", 3, 3);
  cluster.beat(3, World::Wish::leave);
  REQUIRE(cluster.controller.heartbeats().is_leaving(3));
  CHECK(default_shape(cluster, "stopping") == "3/2");
  cluster.beat(2, World::Wish::stay_fenced);
  CHECK(default_shape(cluster, "down") == "3/2");
  CHECK(cluster.partition("down").isr == std::vector<NodeId>{1});
}

TEST_CASE("a voter that has not started gets a replica if the others are brokers") {
  NewCluster cluster(2);
  CHECK(default_shape(cluster, "combined", {1, 2, 3}) == "3/2");
  CHECK(cluster.partition("combined").replicas.back() == 3);
  CHECK(default_shape(cluster, "separate", {100, 101, 102}) == "2/-");
  metadata::ControllerImage only_controller;
  only_controller.id = 3;
  cluster.apply({metadata::register_controller_record(only_controller)});
  CHECK(default_shape(cluster, "tiebreaker", {1, 2, 3}) == "2/-");
}

TEST_CASE("a stated factor or minimum wins over the default replication") {
  SUBCASE("in the request") {
    NewCluster cluster(3);
    CHECK(created_shape(cluster, World::wish("factor", 1, 3)) == "3/-");
    auto topic = World::wish("minimum", 1, -1);
    topic.configs.push_back({"min.insync.replicas", "1"});
    CHECK(created_shape(cluster, topic) == "3/1");
  }
  SUBCASE("in the controller's file") {
    NewCluster factor(3, {{"default.replication.factor", "1"}});
    CHECK(default_shape(factor) == "1/-");
    NewCluster minimum(3, {{"min.insync.replicas", "1"}});
    CHECK(default_shape(minimum) == "3/-");
  }
  SUBCASE("in a broker's file") {
    NewCluster cluster(2);
    cluster.add_broker(3, metadata::min_insync_feature, 3);
    CHECK(default_shape(cluster, "minimum") == "3/3");
    cluster.add_broker(4, metadata::replication_factor_feature, 2);
    CHECK(default_shape(cluster, "factor") == "2/-");
  }
  SUBCASE("for the cluster, even if it equals what the controller had written") {
    NewCluster cluster(3);
    cluster.set_cluster_minimum("1");
    CHECK(default_shape(cluster) == "3/-");
  }
}

TEST_CASE("a cluster that Apache Kafka has formatted, or has a broker in, keeps its defaults") {
  World taken_over;
  for (const NodeId id : {1, 2, 3}) {
    auto request = taken_over.registration(id, 1);
    request.features.push_back({metadata::fsync_feature, 0, 1});
    taken_over.register_broker(request);
    taken_over.beat(id, World::Wish::serve);
  }
  CHECK(default_shape(taken_over) == "1/-");
  CHECK(created_shape(taken_over, World::wish(api::group_offsets_topic, 50, 3)) == "3/-");
  NewCluster mixed(2);
  mixed.join(3);
  CHECK(default_shape(mixed) == "1/-");
}

}  // namespace
}  // namespace highwater::controller
