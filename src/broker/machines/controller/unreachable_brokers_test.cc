#include "broker/machines/controller/test_world.h"

namespace highwater::controller {
namespace {

using namespace world;

struct ThreeReplicas : World {
  ThreeReplicas() : World(1) {
    for (const NodeId id : {1, 2, 3}) join(id);
    create("t", 1, 3);
    replicas = partition("t").replicas;
  }
  NodeId leader_without(std::vector<NodeId> unreachable) {
    apply(controller.set_unreachable(std::move(unreachable), now));
    return partition("t").leader;
  }
  std::vector<NodeId> replicas;
};

TEST_CASE("an unreachable broker stays in sync, but leads again only when it is reachable") {
  ThreeReplicas world;
  const NodeId first = world.replicas[0];
  CHECK(world.controller.set_unreachable({first}, world.now, {world.image->find_topic("t")->id}).empty());
  CHECK(world.leader_without({first}) == world.replicas[1]);
  CHECK(world.partition("t").isr.size() == 3);
  CHECK(world.controller.balance_leaders().empty());
  CHECK(world.controller.set_unreachable({first}, world.now).empty());
  CHECK(world.leader_without({}) == first);
}

TEST_CASE("a leadership does not move to another unreachable broker") {
  ThreeReplicas world;
  CHECK(world.leader_without({1, 2, 3}) == world.replicas[0]);
  CHECK(world.leader_without({world.replicas[0], world.replicas[1]}) == world.replicas[2]);
}

}  // namespace
}  // namespace highwater::controller
