// What the controller does by itself: whom it takes for dead and when, and the elections that nobody asked for.
#include "broker/machines/controller/test_world.h"
#include "broker/machines/liveness/lease_request.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"

namespace highwater::controller {
namespace {

using namespace world;

struct Cluster : World {
  explicit Cluster(std::int16_t elr = 1) : World(elr) {
    for (const NodeId id : {1, 2, 3}) join(id);
  }
  void pass_ms(std::int64_t ms) { now = now + Duration::from_ms(ms); }
  // Whether anything came of it.
  bool tick() {
    last.clear();
    apply(controller.tick(now));
    return !last.empty();
  }
  void lose(NodeId id, std::int64_t setup_ms = 0) {
    controller.on_connection_lost(id, image->find_broker(id)->epoch, now, Duration::from_ms(setup_ms));
  }
  void reach(std::initializer_list<NodeId> ids) {
    std::map<NodeId, BrokerEpoch> reached;
    for (const NodeId id : ids) reached[id] = image->find_broker(id)->epoch;
    controller.set_reached(reached, now);
  }
  // The time until the controller fences the broker. The controller's own broker keeps sending heartbeats.
  std::int64_t ms_until_fenced(NodeId id) {
    const Instant start = now;
    while (!is_fenced(id)) {
      pass_ms(1);
      REQUIRE(now - start < Duration::from_seconds(10));
      if ((now - start).ms() % 1'000 == 0 && !is_fenced(1)) beat(1, Wish::serve);
      while (tick()) {
      }
    }
    return (now - start).ms() - 1;
  }
  bool is_fenced(NodeId id) const { return image->find_broker(id)->fenced; }
  NodeId leader() const { return partition("t").leader; }
  void configure(std::string_view topic, std::string_view key, std::string_view value) {
    messages::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(metadata::ResourceType::topic);
    resource.resource_name = topic;
    auto& config = resource.configs.emplace_back();
    config.name = key;
    config.value = value;
    REQUIRE(take(controller.alter_configs(request)).responses.at(0).error_code == 0);
  }
};

}  // namespace

TEST_CASE("a broker whose connections have closed is fenced after the grace time, and its leaders move") {
  Cluster world;
  world.create("t", 1, 3);
  const NodeId dead = world.leader();
  world.lose(dead);
  CHECK(world.controller.next_deadline() == world.now + Duration::from_ms(250));
  world.pass_ms(250);
  CHECK(!world.tick());
  world.pass_ms(1);
  CHECK(world.tick());
  CHECK(world.is_fenced(dead));
  CHECK(world.leader() != dead);
  CHECK(!world.tick());
}

TEST_CASE("a broker that is heard of again within the grace time has lost nothing") {
  Cluster world;
  world.lose(2);
  world.pass_ms(200);
  world.beat(2, World::Wish::serve);
  world.lose(3);
  world.controller.on_contact(3);
  world.pass_ms(300);
  CHECK(!world.tick());
  CHECK(!world.is_fenced(2));
  CHECK(!world.is_fenced(3));
}

TEST_CASE("the grace grows with the connection setup time, within bounds") {
  const auto grace_for = [](std::int64_t setup_ms) {
    Cluster cluster;
    cluster.lose(2, setup_ms);
    return cluster.ms_until_fenced(2);
  };
  CHECK(grace_for(30) == 250);
  CHECK(grace_for(100) == 800);
  CHECK(grace_for(60'000) == 4'000);
}

TEST_CASE("brokers that disconnect together get a longer grace") {
  Cluster world;
  world.join(4);
  world.lose(2);
  world.pass_ms(100);
  world.lose(3);
  SUBCASE("both are dead") {}
  SUBCASE("one reconnects") { world.controller.on_contact(3); }
  CHECK(world.ms_until_fenced(2) == 2'150);
}

TEST_CASE("brokers keep their sessions when all of them disconnect") {
  Cluster world;
  SUBCASE("combined controller") {}
  SUBCASE("no local broker") { world.beat(1, World::Wish::stay_fenced); }
  SUBCASE("the only broker") {
    for (const NodeId id : {1, 3}) world.beat(id, World::Wish::stay_fenced);
  }
  world.lose(2);
  world.lose(3);
  CHECK(world.ms_until_fenced(2) == 9'000);
}

TEST_CASE("after all brokers disconnected, the grace starts when the first one reconnects") {
  Cluster world;
  world.lose(2);
  world.lose(3);
  world.pass_ms(4'000);
  world.controller.on_contact(3);
  CHECK(!world.tick());
  CHECK(world.ms_until_fenced(2) == 2'250);
  CHECK(!world.is_fenced(3));
}

TEST_CASE("a broker that is already fenced does not delay the next failover") {
  Cluster world;
  for (const NodeId id : {2, 3}) {
    world.lose(id);
    CHECK(world.ms_until_fenced(id) == 250);
  }
}

TEST_CASE("a disconnected broker that its peers reach keeps its session, and no longer") {
  Cluster world;
  world.reach({1, 2, 3});
  world.lose(2);
  world.pass_ms(251);
  CHECK(!world.tick());
  CHECK(world.controller.heartbeats().running_disconnected() == std::vector<NodeId>{2});
  CHECK(world.controller.next_deadline() > world.now);
  auto duplicate = world.registration(2, 7);
  duplicate.log_dirs = {Uuid::from_halves(7, 7)};
  CHECK(world.register_broker(duplicate).error_code == code(ErrorCode::duplicate_broker_registration));
  CHECK(world.ms_until_fenced(2) == 9'000 - 251);
  CHECK(!world.controller.heartbeats().has_expired_early(2));
}

TEST_CASE("a dead broker is fenced no later because its peers reached it until it died") {
  Cluster world;
  world.join(4);
  world.reach({1, 2, 3, 4});
  world.lose(2);
  std::int64_t grace_ms = 250;
  SUBCASE("alone") {}
  SUBCASE("with another") {
    world.lose(3);
    grace_ms = 2'250;
  }
  world.pass_ms(grace_ms - 100);
  CHECK(!world.tick());
  world.reach({1, 4});
  CHECK(world.ms_until_fenced(2) == 100);
  CHECK(world.controller.heartbeats().has_expired_early(2));
}

TEST_CASE("a broker that dies while it is disconnected gets one more grace period") {
  Cluster world;
  world.reach({2});
  world.lose(2);
  world.pass_ms(3'000);
  world.reach({});
  world.pass_ms(200);
  CHECK(!world.tick());
  world.reach({2});
  world.pass_ms(3'000);
  CHECK(!world.tick());
  world.reach({});
  CHECK(world.ms_until_fenced(2) == 250);
}

TEST_CASE("a disconnected broker that runs does not delay the replacement of one that dies later") {
  Cluster world;
  world.reach({2});
  world.lose(2);
  world.pass_ms(1'000);
  CHECK(!world.tick());
  world.lose(3);
  CHECK(world.ms_until_fenced(3) == 250);
  CHECK(!world.is_fenced(2));
}

TEST_CASE("a broker without probes keeps its longer grace when it disconnects together with a reached one") {
  Cluster world;
  world.reach({2});
  world.lose(2);
  world.lose(3);
  CHECK(world.ms_until_fenced(3) == 9'000);
}

TEST_CASE("a reached former process does not keep the session of the present one") {
  Cluster world;
  world.controller.set_reached({{2, world.image->find_broker(2)->epoch - 1}}, world.now);
  world.lose(2);
  CHECK(world.ms_until_fenced(2) == 250);
}

TEST_CASE("the end of a former life's connection says nothing of the present one") {
  Cluster world;
  world.controller.on_connection_lost(2, world.image->find_broker(2)->epoch - 1, world.now);
  world.controller.on_connection_lost(77, 1, world.now);
  world.pass_ms(300);
  CHECK(!world.tick());
}

TEST_CASE("a sign of life that is no heartbeat does not keep a session alive") {
  Cluster world;
  world.create("t", 1, 3);
  for (int i = 0; i < 9; ++i) {
    world.pass_ms(1'000);
    world.beat(1, World::Wish::serve);
    world.beat(2, World::Wish::serve);
    world.controller.on_contact(3);
  }
  world.pass_ms(1);
  CHECK(world.tick());
  CHECK(world.is_fenced(3));
}

TEST_CASE("a killed process comes back without waiting for the end of its session") {
  Cluster world;
  CHECK(world.register_broker(world.registration(2, 7)).error_code == code(ErrorCode::duplicate_broker_registration));
  world.lose(2);
  CHECK(world.register_broker(world.registration(2, 7)).error_code == 0);
}

TEST_CASE("a new controller lets a process come back that has the directories of the former one") {
  Cluster world;
  world.controller.activate(world.image, world.now);
  auto other = world.registration(2, 7);
  other.log_dirs = {Uuid::from_halves(7, 7)};
  CHECK(world.register_broker(other).error_code == code(ErrorCode::duplicate_broker_registration));
  other.log_dirs.clear();
  CHECK(world.register_broker(other).error_code == code(ErrorCode::duplicate_broker_registration));
  CHECK(world.register_broker(world.registration(2, 7)).error_code == 0);
}

TEST_CASE("a copy of a broker's disks does not take the place of the broker once it is heard of") {
  Cluster world;
  world.controller.activate(world.image, world.now);
  world.beat(2, World::Wish::serve);
  CHECK(world.register_broker(world.registration(2, 7)).error_code == code(ErrorCode::duplicate_broker_registration));
}

TEST_CASE("a process that was allowed to stop comes back without waiting for the end of its session") {
  Cluster world;
  CHECK(world.beat(2, World::Wish::leave).should_shut_down);
  CHECK(world.register_broker(world.registration(2, 7)).error_code == 0);
}

TEST_CASE("a controller that was held up itself gives everybody time to be heard, once") {
  Cluster world;
  world.create("t", 1, 3);
  world.pass_ms(20'000);
  CHECK(!world.tick());
  world.beat(1, World::Wish::serve);
  world.beat(2, World::Wish::serve);
  world.pass_ms(501);
  CHECK(world.tick());
  CHECK(!world.tick());
  CHECK(world.is_fenced(3));
  CHECK(!world.is_fenced(1));
  CHECK(!world.is_fenced(2));
}

TEST_CASE("leadership returns to the preferred replicas by itself, as soon as they are in sync") {
  Cluster world;
  world.create("t", 1, 3);
  const NodeId preferred = world.leader();
  world.beat(preferred, World::Wish::stay_fenced);
  world.beat(preferred, World::Wish::serve);
  REQUIRE(world.leader() != preferred);
  const auto check_after = [&](std::int64_t seconds) {
    for (std::int64_t i = 0; i < seconds; ++i) {
      world.pass_ms(1'000);
      for (const NodeId id : {1, 2, 3}) world.beat(id, World::Wish::serve);
    }
    return world.tick();
  };
  CHECK(!check_after(299));
  CHECK(!check_after(1));  // it is time, but it would lead without the records that it missed
  messages::PartitionChangeRecord caught_up;
  caught_up.topic_id = world.image->find_topic("t")->id;
  caught_up.partition_id = 0;
  caught_up.isr = std::vector<NodeId>{1, 2, 3};
  world.apply({{std::move(caught_up), 2}});
  CHECK(!check_after(299));
  CHECK(check_after(1));
  CHECK(world.leader() == preferred);
}

TEST_CASE("whoever allows unclean elections for a topic gets one at once") {
  Cluster world;
  world.create("t", 1, 2);
  const auto replicas = world.partition("t").replicas;
  const NodeId behind = replicas[1];
  world.beat(behind, World::Wish::stay_fenced);
  world.beat(replicas[0], World::Wish::stay_fenced);
  world.beat(behind, World::Wish::serve);
  REQUIRE(world.leader() == no_node);
  CHECK(!world.tick());
  world.configure("t", "unclean.leader.election.enable", "true");
  CHECK(world.controller.next_deadline() < world.now);
  CHECK(world.tick());
  CHECK(world.leader() == behind);
  CHECK(world.partition("t").leader_recovery == metadata::LeaderRecovery::recovering);
  CHECK(world.controller.next_deadline() > world.now);
}

TEST_CASE("a silent broker is fenced once, and may return or restart at once") {
  Cluster world;
  world.create("t", 1, 3);
  const NodeId silent = world.leader() == 2 ? 2 : 3;
  const BrokerEpoch epoch = world.image->find_broker(silent)->epoch;
  const auto fence = [&](BrokerEpoch of) {
    const metadata::Records records = world.controller.fence_silent(silent, of).value_or(metadata::Records{});
    world.apply(records);
    return !records.empty();
  };
  CHECK_FALSE(fence(epoch + 1));
  CHECK(fence(epoch));
  CHECK(world.is_fenced(silent));
  CHECK(world.leader() != silent);
  CHECK(world.partition("t").isr.size() == 2);
  CHECK_FALSE(fence(epoch));
  CHECK_FALSE(world.beat(silent, World::Wish::serve).is_fenced);
  CHECK(fence(epoch));
  world.join(silent, 2);
}

TEST_CASE("a silent broker keeps only the partitions that it leads with acks=1 writes") {
  Cluster world;
  world.create("t", 3, 3);
  world.create("other", 3, 3);
  const NodeId silent = world.leader();
  const BrokerEpoch epoch = world.image->find_broker(silent)->epoch;
  const liveness::AcksOneTopics kept{{world.image->find_topic("t")->id}};
  CHECK_FALSE(world.controller.demote_silent(silent, epoch, {}).has_value());
  CHECK_FALSE(world.controller.demote_silent(silent, epoch, {{Uuid::from_halves(7, 7)}}).has_value());
  world.apply(world.controller.demote_silent(silent, epoch, kept).value_or(metadata::Records{}));
  CHECK_FALSE(world.is_fenced(silent));
  CHECK(world.leader() == silent);
  CHECK(world.partition("t").isr.size() == 3);
  for (std::int32_t index = 0; index < 3; ++index) {
    const metadata::PartitionImage& partition = *world.image->find_topic("other")->find_partition(index);
    CHECK(partition.leader != silent);
    CHECK(partition.isr.size() == 2);
  }
}

TEST_CASE("a silent leader stays for min.insync.replicas only while no other replica could join") {
  Cluster world;
  world.create("t", 1, 3);
  world.configure("t", "min.insync.replicas", "2");
  const auto replicas = world.partition("t").replicas;
  const BrokerEpoch epoch = world.image->find_broker(replicas[0])->epoch;
  world.beat(replicas[2], World::Wish::stay_fenced);
  CHECK(world.controller.demote_silent(replicas[0], epoch, {}).has_value());
  world.beat(replicas[2], World::Wish::serve);
  CHECK_FALSE(world.controller.demote_silent(replicas[0], epoch, {}).has_value());
}

TEST_CASE("silence alone causes no unclean election") {
  Cluster world;
  world.create("t", 1, 2);
  const auto replicas = world.partition("t").replicas;
  world.configure("t", "unclean.leader.election.enable", "true");
  world.beat(replicas[1], World::Wish::stay_fenced);
  world.beat(replicas[1], World::Wish::serve);
  const BrokerEpoch epoch = world.image->find_broker(replicas[0])->epoch;
  CHECK_FALSE(world.controller.fence_silent(replicas[0], epoch).has_value());
  world.configure("t", "unclean.leader.election.enable", "false");
  CHECK(world.controller.fence_silent(replicas[0], epoch).has_value());
}

TEST_CASE("3,000 partitions of a dead broker get new leaders in one decision that the loop does not make") {
  Cluster world;
  world.create("small", 3, 3);
  world.lose(2);
  world.pass_ms(251);
  CHECK(!world.controller.tick_is_long(world.now));
  world.beat(2, World::Wish::serve);
  world.create("t", 3'000, 3);
  world.lose(2);
  world.pass_ms(251);
  CHECK(world.controller.tick_is_long(world.now));
  CHECK(world.tick());
  CHECK(world.last.size() == 3'004);
  for (const auto& [index, partition] : world.image->find_topic("t")->partitions) {
    REQUIRE(partition.leader != 2);
    REQUIRE(partition.leader != no_node);
  }
  CHECK(!world.controller.tick_is_long(world.now));
}

}  // namespace highwater::controller
