// For tests of this room: three nodes in a simulated world, each with partitions, a fetcher, a listener and clients of
// its own, and a controller of a hundred lines that elects leaders and keeps the in-sync sets, as Kafka's does.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/engine/replication/fetcher/fetcher.h"
#include "broker/engine/replication/fetcher/test_listener.h"
#include "common/io/sim/machine.h"
#include "common/io/sim/process.h"
#include "common/io/sim/world.h"

namespace highwater::engine {

class TestCluster;

// One life of a node.
class TestBroker final : public io::sim::Program, private IsrChangeSender {
 public:
  TestBroker(TestCluster& in, NodeId id, BrokerEpoch epoch, io::sim::Process& process);

  TestNode node;
  std::shared_ptr<void> extension;
  Fetcher fetcher;
  TestListener listener;

 private:
  friend class TestCluster;
  void submit(IsrChange question) override;
  io::Task<void> start();
  io::Task<void> produce(std::int32_t index);

  TestCluster& cluster_;
  NodeId id_;
  BrokerEpoch epoch_;
  bool knows_partitions_ = false;
};

class TestCluster {
 public:
  static constexpr NodeId nodes = 3;
  explicit TestCluster(std::uint64_t seed, std::int32_t partitions = 2);

  struct Led {
    NodeId leader = no_node;
    Epoch epoch = 0;
    std::int32_t partition_epoch = 0;
    std::vector<NodeId> in_sync{1, 2, 3};
  };

  // A node comes and goes. The controller notices a little later.
  void start(NodeId id);
  void kill(NodeId id);
  void cut_power(NodeId id);
  TestBroker* find(NodeId id);
  void start_all();

  // Another member of the in-sync set leads from now on.
  void elect_another(std::int32_t index);
  // The node leads, and is the only one in sync.
  void elect_uncleanly(std::int32_t index, NodeId id);
  const Led& led(std::int32_t index) const { return led_[static_cast<std::size_t>(index)]; }

  // Nobody appends any more; until all logs end alike, everybody is in sync and knows it. Then all are equal byte by
  // byte and have each acknowledged value once. Of tiered logs, the part that all have locally is compared.
  void finish();

  io::sim::World world;
  std::array<io::sim::Machine*, nodes> machines{};
  metadata::ImageHandle image;
  Random random;
  // Set these before the first node starts.
  configs::TopicSettings settings;
  FetcherOptions fetching;
  std::function<std::shared_ptr<void>(TestNode&)> extend;  // what else runs in each life of a node
  Duration produce_pause_max = Duration::from_ms(10);
  bool producing = true;
  std::uint64_t last_value = 0;
  std::vector<std::set<std::string>> acknowledged;  // by partition

 private:
  friend class TestBroker;
  io::sim::Machine& machine(NodeId id) { return *machines[static_cast<std::size_t>(id - 1)]; }
  void notice_death(NodeId id, BrokerEpoch epoch);
  void fence(NodeId id);
  void activate(NodeId id, BrokerEpoch epoch);
  void elect(Led& led);
  void publish();
  void tell(NodeId id);
  void decide(NodeId from, BrokerEpoch epoch, IsrChange question);
  bool is_settled();
  Duration delay() { return Duration::from_us(random.between(100, 20'000)); }

  std::vector<Led> led_;
  replica::Brokers brokers_;
  std::map<NodeId, BrokerEpoch> lives_;
  std::map<NodeId, Instant> told_at_;
  BrokerEpoch last_epoch_ = 0;
};

}  // namespace highwater::engine
