#include "broker/engine/quorum/controller/broker_connections.h"

#include <doctest/doctest.h>

#include "broker/engine/quorum/raft/notifier.h"
#include "common/io/sim/machine.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/world.h"

namespace highwater::engine {
namespace {

using Brokers = std::vector<NodeId>;

struct Stage {
  io::sim::World world{1};
  io::sim::Machine& machine = world.add_machine({.name = "controller"});
  io::sim::Process& process = machine.start({}, [](io::sim::Process&) { return std::make_unique<io::sim::Program>(); });
  Notifier notifier{process.reactor(0)};
  BrokerConnections connections{notifier, 9};
};

}  // namespace

TEST_CASE("a broker is lost when the last of its connections has closed, and told once") {
  Stage stage;
  auto first = stage.connections.track(2);
  auto second = stage.connections.track(2);
  auto other = stage.connections.track(3);
  first.reset();
  CHECK(stage.connections.take_changes().lost.empty());
  second.reset();
  CHECK(stage.connections.take_changes().lost == Brokers{2});
  CHECK(stage.connections.take_changes().lost.empty());
}

TEST_CASE("a loss reports the shortest setup time since the broker connected") {
  Stage stage;
  auto first = stage.connections.track(2, Duration::from_ms(900));
  stage.connections.track(2, Duration::from_ms(100)).reset();
  stage.connections.track(2, Duration::from_ms(500)).reset();
  first.reset();
  CHECK(stage.connections.take_changes().setup_times.at(2).ms() == 100);
  auto again = stage.connections.track(2, Duration::from_ms(300));
  stage.connections.take_changes();
  again.reset();
  CHECK(stage.connections.take_changes().setup_times.at(2).ms() == 300);
}

TEST_CASE("a broker that is presumed lost gets the setup time of the nearest other one") {
  Stage stage;
  stage.connections.presume_lost(1);
  CHECK(stage.connections.take_changes().setup_times.at(1).ms() == 0);
  const auto distant = stage.connections.track(2, Duration::from_ms(900));
  const auto nearby = stage.connections.track(3, Duration::from_ms(100));
  stage.connections.presume_lost(1);
  CHECK(stage.connections.take_changes().setup_times.at(1).ms() == 100);
}

TEST_CASE("the fetches of another node with a broker's id do not count as that broker's") {
  Stage stage;
  const Uuid own = Uuid::from_halves(1, 1);
  const Uuid other = Uuid::from_halves(2, 2);
  CHECK_FALSE(stage.connections.is_brokers_fetch(9, other));
  CHECK(stage.connections.is_brokers_fetch(2, own));
  CHECK_FALSE(stage.connections.is_brokers_fetch(2, other));
  CHECK(stage.connections.is_brokers_fetch(2, own));
  CHECK(stage.connections.is_brokers_fetch(2, {}));
  stage.connections.on_registration(2);
  CHECK(stage.connections.is_brokers_fetch(2, other));
  stage.connections.on_elected();
  CHECK(stage.connections.is_brokers_fetch(2, own));
}

TEST_CASE("a lost broker is back with its next connection") {
  Stage stage;
  stage.connections.track(2).reset();
  CHECK(stage.connections.take_changes().lost == Brokers{2});
  const auto again = stage.connections.track(2);
  const auto changes = stage.connections.take_changes();
  CHECK(changes.reconnected == Brokers{2});
  CHECK(changes.lost.empty());
}

TEST_CASE("a broker that connects anew before anybody asked was never lost") {
  Stage stage;
  stage.connections.track(2).reset();
  const auto again = stage.connections.track(2);
  const auto changes = stage.connections.take_changes();
  CHECK(changes.lost.empty());
  CHECK(changes.reconnected.empty());
}

}  // namespace highwater::engine
