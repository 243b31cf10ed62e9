#include "broker/machines/auto_balance/auto_balancer.h"

#include <algorithm>

#include "broker/machines/auto_balance/batch_records.h"
#include "broker/machines/controller/test_world.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"

namespace highwater::balance {
namespace {

using controller::world::World;
using Step = AutoBalancer::Step;

constexpr std::int32_t partitions = 12;

// Three brokers with a topic of two replicas, and a balancer that surveys every five seconds.
struct Lab {
  Lab() {
    for (const NodeId id : {1, 2, 3}) world.join(id);
    world.create("t", partitions, 2);
  }

  Snapshot snapshot() const { return {world.image, reassigning_partitions(world.controller), settings, world.now}; }
  DiskReports reports() const {
    DiskReports all;
    for (const auto& [id, broker] : world.image->brokers())
      if (broker.active()) all[id].time = world.now;
    return all;
  }
  void run(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      world.now = world.now + Duration::from_seconds(1);
      if (copies) finish_copies();
      const Snapshot seen = snapshot();
      const Step step = balancer.look(seen);
      if (step == Step::release) world.apply(release_records(world.controller));
      if (step != Step::survey) continue;
      const Batch batch = balancer.decide(seen, reports());
      world.apply(batch_records(world.controller, *seen.image, batch).value());
      balancer.on_started(batch);
      for (const std::string& warning : batch.warnings) warnings += warning;
    }
  }
  void finish_copies() {
    for (const PartitionName& name : reassigning_partitions(world.controller)) {
      const metadata::PartitionImage partition = world.partition("t", name.index);
      Replicas target = partition.replicas;
      std::erase_if(target, [&](NodeId id) { return std::ranges::count(partition.removing, id) > 0; });
      messages::PartitionChangeRecord change;
      change.topic_id = world.image->find_topic("t")->id;
      change.partition_id = name.index;
      change.replicas = change.isr = target;
      change.leader = target[0];
      change.adding_replicas = change.removing_replicas = Replicas();
      change.directories = std::vector(target.size(), metadata::unassigned_directory);
      world.apply({{change, 2}});
    }
  }
  void reassign(std::int32_t index, const Replicas& target) {
    messages::AlterPartitionReassignmentsRequest request;
    request.topics.push_back({wire::Text(std::string("t")), {{index, target}}});
    REQUIRE(world.take(world.controller.alter_reassignments(request)).responses[0].partitions[0].error_code == 0);
  }
  // As the controller records a replica in a lost directory, or its return.
  void set_offline(std::int32_t index, NodeId id, bool is_offline) {
    const metadata::PartitionImage partition = world.partition("t", index);
    messages::PartitionChangeRecord change;
    change.topic_id = world.image->find_topic("t")->id;
    change.partition_id = index;
    change.directories = partition.directories;
    const auto place = static_cast<std::size_t>(std::ranges::find(partition.replicas, id) - partition.replicas.begin());
    change.directories->at(place) = is_offline ? metadata::lost_directory : controller::world::directory_of(id);
    change.isr = partition.isr;
    std::erase(*change.isr, id);
    if (!is_offline) change.isr->push_back(id);
    world.apply({{change, 2}});
  }
  std::int64_t replicas_on(NodeId id) const {
    std::int64_t count = 0;
    for (std::int32_t i = 0; i < partitions; ++i) count += std::ranges::count(world.partition("t", i).replicas, id);
    return count;
  }
  bool is_throttled() const {
    return world.image->configs(metadata::ResourceType::broker, "").contains(leader_rate_key) ||
           !world.image->configs(metadata::ResourceType::topic, "t").empty();
  }

  World world;
  AutoBalancer balancer;
  AutoSettings settings{true, Duration::from_seconds(5), Duration::from_seconds(60), 1 << 20, 90};
  bool copies = true;
  std::string warnings;
};

TEST_CASE("a new broker is filled under a throttle, which the next controller removes") {
  Lab lab;
  lab.copies = false;
  lab.world.join(4);
  lab.run(10);
  CHECK(lab.replicas_on(4) == 6);
  CHECK(lab.is_throttled());
  lab.balancer = AutoBalancer();
  lab.run(20);
  CHECK(lab.is_throttled());
  lab.copies = true;
  lab.run(5);
  CHECK_FALSE(lab.is_throttled());
  const Offset settled = lab.world.next;
  lab.run(60);
  CHECK(lab.world.next == settled);
}

TEST_CASE("the replicas of a broker are replaced only when it stays down") {
  Lab lab;
  lab.world.beat(3, World::Wish::stay_fenced);
  lab.run(50);
  lab.world.beat(3, World::Wish::serve);
  lab.run(2);
  lab.world.beat(3, World::Wish::stay_fenced);
  lab.run(50);
  CHECK(lab.replicas_on(3) == 8);
  lab.run(30);
  CHECK(lab.replicas_on(3) == 0);
}

TEST_CASE("a manual reassignment is awaited, and then left as it is") {
  Lab lab;
  lab.copies = false;
  lab.world.join(4);
  // More than the broker's share of leaders.
  for (std::int32_t index = 0; index < 4; ++index) lab.reassign(index, {4, 1});
  lab.run(200);
  CHECK(lab.replicas_on(4) == 4);
  CHECK_FALSE(lab.is_throttled());
  lab.copies = true;
  lab.run(20);
  CHECK(lab.replicas_on(4) == 6);
  for (std::int32_t index = 0; index < 4; ++index) CHECK((lab.world.partition("t", index).replicas == Replicas{4, 1}));
}

TEST_CASE("a batch is not written if a manual reassignment has started since it was planned") {
  Lab lab;
  lab.world.join(4);
  const Snapshot seen = lab.snapshot();
  lab.balancer.look(seen);
  const Batch batch = lab.balancer.decide(seen, lab.reports());
  CHECK(batch_records(lab.world.controller, *seen.image, batch).has_value());
  lab.reassign(0, {4, 1});
  CHECK_FALSE(batch_records(lab.world.controller, *seen.image, batch).has_value());
}

TEST_CASE("moves to a broker that dies are cancelled") {
  Lab lab;
  lab.copies = false;
  lab.world.join(4);
  lab.run(10);
  REQUIRE(lab.replicas_on(4) > 0);
  lab.world.beat(4, World::Wish::stay_fenced);
  lab.run(80);
  CHECK(lab.replicas_on(4) == 0);
  CHECK_FALSE(lab.is_throttled());
}

TEST_CASE("a manual move to a broker that dies is cancelled too, and the broker is named") {
  Lab lab;
  lab.copies = false;
  lab.world.join(4);
  lab.reassign(0, {4, lab.world.partition("t").leader});
  lab.world.beat(4, World::Wish::stay_fenced);
  lab.run(50);
  CHECK(lab.replicas_on(4) == 1);
  CHECK(lab.warnings.contains("Reassignments wait for broker 4, which is down."));
  lab.run(20);
  CHECK(lab.replicas_on(4) == 0);
}

TEST_CASE("a destination whose new replicas stay offline loses its moves, and gets no others for a while") {
  Lab lab;
  lab.copies = false;
  lab.world.join(4);
  lab.run(10);
  for (const PartitionName& name : reassigning_partitions(lab.world.controller)) lab.set_offline(name.index, 4, true);
  lab.run(100);
  CHECK(lab.replicas_on(4) == 0);
  CHECK(lab.warnings.contains("broker 4, whose new replicas are offline"));
  lab.copies = true;
  lab.run(60);
  CHECK(lab.replicas_on(4) == 6);
}

TEST_CASE("an offline replica is replaced only when it stays offline") {
  Lab lab;
  lab.run(10);
  const NodeId follower = lab.world.partition("t").replicas[1];
  for (const bool is_offline : {true, false, true}) {
    lab.set_offline(0, follower, is_offline);
    lab.run(is_offline ? 55 : 6);
    REQUIRE(names(lab.world.partition("t").replicas, follower));
  }
  lab.run(12);
  CHECK_FALSE(names(lab.world.partition("t").replicas, follower));
}

TEST_CASE("a cordoned broker is not filled, and nothing is while the key is off") {
  Lab lab;
  lab.world.join(4);
  lab.settings.is_on = false;
  lab.run(30);
  auto heartbeat = lab.world.heartbeat(4, World::Wish::serve);
  heartbeat.cordoned_log_dirs = std::vector{controller::world::directory_of(4)};
  lab.world.take(lab.world.controller.heartbeat(heartbeat, {lab.world.now, lab.world.next}));
  lab.settings.is_on = true;
  lab.run(30);
  CHECK(lab.replicas_on(4) == 0);
}

}  // namespace
}  // namespace highwater::balance
