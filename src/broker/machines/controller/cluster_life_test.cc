// Random lives of a cluster, and what must hold in each of them after every step. Beside the controller runs a model of
// the logs: leaders acknowledge what all of their ISR has, followers lag, an unclean stop loses the end of a log. So
// the test knows which replica lacks an acknowledged record, which the controller can only conclude.
#include <algorithm>
#include <cstdlib>

#include "broker/machines/controller/test_world.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"

namespace highwater::controller {
namespace {

using namespace world;
using metadata::LeaderRecovery;
using metadata::PartitionImage;
using Nodes = std::vector<NodeId>;

constexpr NodeId brokers = 5;
constexpr std::int32_t partitions = 4;

bool contains(const Nodes& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

struct Log {
  std::map<NodeId, Offset> ends;  // of the replicas
  Offset acknowledged = 0;
};

struct Broker {
  std::uint64_t life = 1;
  bool runs = true;
  bool stops = false;
  BrokerEpoch stopped_at = -1;  // what it remembers of a clean stop
};

class Life {
 public:
  Life(std::uint64_t seed, std::int16_t elr) : world_(elr), elr_(elr > 0), dice_(seed) {
    world_.random = Random(seed);
    for (NodeId id = 1; id <= brokers; ++id) world_.join(id);
    REQUIRE(world_.create("t", partitions, 3).error_code == 0);
    min_isr_ = 1 + static_cast<std::int32_t>(dice_.below(3));
    messages::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::topic);
    record.resource_name = "t";
    record.name = "min.insync.replicas";
    record.value = std::to_string(min_isr_);
    world_.apply({{std::move(record), 0}});
    before_ = topic().partitions;
  }

  void step() {
    const NodeId id = 1 + static_cast<NodeId>(dice_.below(brokers));
    Broker& broker = brokers_[id];
    const auto what = dice_.below(100);
    if (what < 8) {
      if (broker.runs) kill(id);
    } else if (what < 12) {
      broker.stops = broker.runs;
    } else if (what < 30) {
      if (!broker.runs) start(id);
    } else if (what < 45) {
      world_.now = world_.now + Duration::from_ms(static_cast<std::int64_t>(dice_.below(4'000)));
      for (auto records = world_.controller.tick(world_.now); !records.empty();) {
        world_.apply(records);
        check();
        records = world_.controller.tick(world_.now);
      }
    } else if (what < 50) {
      world_.controller.on_connection_lost(id, epoch_of(id), world_.now);
    } else if (what < 60) {
      move();
    } else if (what < 66) {
      elect();
    } else {
      for (std::int32_t index = 0; index < partitions; ++index) produce(index);
    }
    check();
    for (NodeId each = 1; each <= brokers; ++each) {
      if (brokers_[each].runs && dice_.below(2) == 0) heartbeat(each);
      check();
    }
  }

 private:
  const metadata::TopicImage& topic() const { return *world_.image->find_topic("t"); }
  const PartitionImage& partition(std::int32_t index) const { return *topic().find_partition(index); }
  BrokerEpoch epoch_of(NodeId id) const { return world_.image->find_broker(id)->epoch; }

  // --- Brokers

  void kill(NodeId id) {
    brokers_[id].runs = false;
    brokers_[id].stopped_at = -1;
  }

  void lose_records(NodeId id) {
    for (Log& log : logs_) {
      Offset& end = log.ends[id];
      end -= static_cast<Offset>(dice_.below(static_cast<std::uint64_t>(end) + 1));
    }
  }

  void start(NodeId id) {
    Broker& broker = brokers_[id];
    auto request = world_.registration(id, broker.life + 1);
    request.previous_broker_epoch = broker.stopped_at;
    const BrokerEpoch before = epoch_of(id);
    if (world_.register_broker(request).error_code != 0) return;  // its former session is not over
    CHECK(epoch_of(id) > before);
    // Without ELR the controller trusts that a replica in the ISR has kept its log.
    if (elr_ && broker.stopped_at != before) lose_records(id);
    broker = {.life = broker.life + 1};
  }

  void heartbeat(NodeId id) {
    const auto answer = world_.beat(id, brokers_[id].stops ? World::Wish::leave : World::Wish::serve);
    if (!answer.should_shut_down) return;
    brokers_[id] = {.life = brokers_[id].life, .runs = false, .stopped_at = epoch_of(id)};
  }

  // --- Partitions

  void move() {
    messages::AlterPartitionReassignmentsRequest request;
    auto& wanted = request.topics.emplace_back();
    wanted.name = "t";
    auto& target = wanted.partitions.emplace_back();
    target.partition_index = static_cast<std::int32_t>(dice_.below(partitions));
    target.replicas.reset();
    if (dice_.below(4) != 0) {
      Nodes nodes;
      for (NodeId id = 1; id <= brokers; ++id) {
        nodes.insert(nodes.begin() + static_cast<std::ptrdiff_t>(dice_.below(nodes.size() + 1)), id);
      }
      nodes.resize(1 + dice_.below(4));
      target.replicas = nodes;
    }
    world_.take(world_.controller.alter_reassignments(request));
  }

  void elect() {
    messages::ElectLeadersRequest request;
    request.election_type = dice_.below(8) == 0 ? 1 : 0;
    request.topic_partitions.emplace();
    auto& wanted = request.topic_partitions->emplace_back();
    wanted.topic = "t";
    wanted.partitions = {static_cast<std::int32_t>(dice_.below(partitions))};
    world_.take(world_.controller.elect_leaders(request));
  }

  // The leader appends, its followers fetch some of it, it acknowledges, and it proposes the ISR that it sees.
  void produce(std::int32_t index) {
    const PartitionImage& now = partition(index);
    if (now.leader == no_node || !brokers_[now.leader].runs) return;
    Log& log = logs_[static_cast<std::size_t>(index)];
    Offset& end = log.ends[now.leader];
    end += static_cast<Offset>(dice_.below(4));
    for (const NodeId id : now.replicas) {
      if (id == now.leader || !brokers_[id].runs) continue;
      Offset& follower = log.ends[id];
      follower = std::min(follower, end);
      follower += static_cast<Offset>(dice_.below(static_cast<std::uint64_t>(end - follower) + 1));
    }
    acknowledge(now, log);
    propose(index, now, log);
  }

  // Below the minimum nothing is acknowledged, which is what keeps those who left eligible (KIP-966).
  void acknowledge(const PartitionImage& now, Log& log) const {
    const auto least = std::min<std::size_t>(static_cast<std::size_t>(min_isr_), now.replicas.size());
    if (now.isr.size() < least) return;
    Offset lowest = log.ends[now.leader];
    for (const NodeId id : now.isr) lowest = std::min(lowest, log.ends[id]);
    log.acknowledged = std::max(log.acknowledged, lowest);
  }

  void propose(std::int32_t index, const PartitionImage& now, const Log& log) {
    messages::AlterPartitionRequest request;
    request.broker_id = now.leader;
    request.broker_epoch = epoch_of(now.leader);
    auto& wanted = request.topics.emplace_back();
    wanted.topic_id = topic().id;
    auto& proposal = wanted.partitions.emplace_back();
    proposal.partition_index = index;
    proposal.leader_epoch = now.leader_epoch;
    proposal.partition_epoch = now.partition_epoch;
    for (const NodeId id : now.replicas) {
      const auto found = log.ends.find(id);
      const bool has_all = found != log.ends.end() && found->second >= log.acknowledged;
      const bool stays = contains(now.isr, id) && dice_.below(4) != 0;
      const bool joins = !contains(now.isr, id) && has_all && brokers_[id].runs;
      if (id == now.leader || stays || joins) proposal.new_isr_with_epochs.push_back({id, epoch_of(id)});
    }
    world_.take(world_.controller.alter_partition(request));
  }

  // --- What must hold

  void check() {
    for (const auto& [index, now] : topic().partitions) {
      const PartitionImage& was = *before_.find(index);
      CAPTURE(index);
      check_members(now);
      check_change(was, now);
      check_records(was, now, logs_[static_cast<std::size_t>(index)]);
    }
    before_ = topic().partitions;
  }

  void check_members(const PartitionImage& now) const {
    REQUIRE((elr_ || !now.isr.empty()));
    REQUIRE((now.leader == no_node || contains(now.isr, now.leader)));
    REQUIRE((now.leader == no_node || world_.image->find_broker(now.leader)->active()));
    for (const NodeId id : now.isr) {
      REQUIRE(contains(now.replicas, id));
      REQUIRE(!contains(now.elr, id));
      // Without ELR the last member stays, so that nobody else is elected.
      REQUIRE((world_.image->find_broker(id)->active() || (!elr_ && now.leader == no_node)));
    }
    for (const NodeId id : now.elr) REQUIRE(contains(now.replicas, id));
    REQUIRE(now.directories.size() == now.replicas.size());
  }

  static void check_change(const PartitionImage& was, const PartitionImage& now) {
    REQUIRE(now.leader_epoch >= was.leader_epoch);
    REQUIRE((now == was || now.partition_epoch > was.partition_epoch));
    REQUIRE((now.leader == was.leader || now.leader_epoch > was.leader_epoch));
    for (std::size_t i = 0; i < now.replicas.size(); ++i) {
      const auto held = std::ranges::find(was.replicas, now.replicas[i]);
      if (held == was.replicas.end()) continue;
      REQUIRE(now.directories[i] == was.directories[static_cast<std::size_t>(held - was.replicas.begin())]);
    }
  }

  void check_records(const PartitionImage& was, const PartitionImage& now, Log& log) const {
    // Who is no replica any more deletes its log.
    for (const NodeId id : was.replicas) {
      if (!contains(now.replicas, id)) log.ends[id] = 0;
    }
    if (now.leader == no_node || now.leader_epoch == was.leader_epoch) return;
    const bool unclean = now.leader_recovery == LeaderRecovery::recovering;
    const Offset end = log.ends[now.leader];
    if (unclean) {
      log.acknowledged = std::min(log.acknowledged, end);
    } else {
      REQUIRE(end >= log.acknowledged);
    }
  }

  World world_;
  bool elr_;
  Random dice_;
  std::int32_t min_isr_ = 1;
  std::map<NodeId, Broker> brokers_;
  std::vector<Log> logs_ = std::vector<Log>(partitions);
  PersistentMap<std::int32_t, PartitionImage> before_;
};

void live(std::int16_t elr) {
  // More lives than those of every test run, or one of them alone.
  const char* chosen = std::getenv("CLUSTER_LIVES");
  const std::uint64_t lives = chosen == nullptr ? 25 : std::strtoull(chosen, nullptr, 10);
  for (std::uint64_t seed = 0; seed < lives; ++seed) {
    CAPTURE(seed);
    Life life(seed, elr);
    for (int i = 0; i < 150; ++i) {
      CAPTURE(i);
      life.step();
    }
  }
}

}  // namespace

TEST_CASE("no life of a cluster elects a replica cleanly that lacks acknowledged records") { live(1); }

TEST_CASE("nor does one without eligible leader replicas, as long as brokers keep their logs") { live(0); }

}  // namespace highwater::controller
