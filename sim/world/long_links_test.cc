// Replication between two real nodes, counted in round trips of a simulated link (docs/dev/decisions/0040).
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>

#include "broker/engine/replication/fetcher/fetcher.h"
#include "broker/node/components.h"
#include "broker/node/node.h"
#include "client/admin/replicas.h"
#include "client/producer/producer.h"
#include "common/io/sim/fabric.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/world.h"
#include "workloads/admin_calls.h"
#include "world/node_host.h"

namespace highwater::sim {
namespace {

struct LinkLoad {
  Duration round_trip = Duration::from_ms(30);
  std::uint32_t leader_cores = 1;
  std::int32_t partitions = 1;
  int writers = 5;  // each has one record in flight
  int records = 30;
  std::size_t value_bytes = 100;
  configs::ConfigMap settings = {};
  std::int64_t bytes_per_second = 0;  // of the link, once the writers begin
  int moved_records = 0;              // of 500 kB, in another partition that gets its follower then
};

constexpr std::size_t moved_record_bytes = 500'000;

// In round trips, without the client's own.
struct LinkCost {
  double mean = 0;
  double longest = 0;
  int records = 0;
  std::uint64_t fetches = 0;
  std::uint64_t idle_fetches = 0;  // in two seconds afterwards
  Duration move;
};

class LinkWriter final : public io::sim::Program {
 public:
  LinkWriter(io::sim::Process& process, const LinkLoad& load, int number, LinkCost& cost)
      : reactor_(process.reactor(0)),
        cluster_(reactor_, cluster_options()),
        producer_(cluster_, client::ProducerOptions{}),
        tasks_(reactor_.ready()) {
    tasks_.spawn(run(load, number, cost));
    if (number == 0 && load.moved_records > 0) tasks_.spawn(move_partition(load));
  }

  // The follower measures the link meanwhile.
  static constexpr Duration warm_up = Duration::from_seconds(6);

 private:
  static client::ClusterOptions cluster_options() {
    client::ClusterOptions options;
    options.bootstrap.push_back({"node1", broker_port});
    options.auto_create = client::ClusterOptions::Creation::forbidden;
    return options;
  }

  io::Task<void> write(std::int32_t partition, std::size_t bytes, std::string topic = "t") {
    const std::string value(bytes, 'x');
    client::Message message{.topic = topic, .partition = partition, .timestamp = reactor_.wall_now().ms};
    message.value = value;
    const client::DeliveryReport report = co_await producer_.send(message);
    CHECK(report.certainty == client::Certainty::written);
  }

  io::Task<void> move_partition(const LinkLoad& load) {
    const Instant start = reactor_.now() + warm_up;
    client::admin::NewTopic topic;
    topic.name = "moved";
    topic.assignments = {{1}};
    (void)co_await client::admin::create_topic(single_attempt(cluster_), topic);
    for (int i = 0; i < load.moved_records; ++i) co_await write(0, moved_record_bytes, topic.name);
    CHECK(reactor_.now() < start);
    co_await reactor_.sleep_until(start);
    const client::admin::ReplicaTargets targets{{{topic.name, 0}, client::admin::Replicas{1, 2}}};
    (void)co_await client::admin::alter_reassignments(single_attempt(cluster_), targets);
  }

  io::Task<void> run(const LinkLoad& load, int number, LinkCost& cost) {
    const Instant start = reactor_.now() + warm_up;
    client::admin::NewTopic topic;
    topic.name = "t";
    topic.assignments.assign(static_cast<std::size_t>(load.partitions), {1, 2});
    if (number == 0) (void)co_await client::admin::create_topic(single_attempt(cluster_), topic);
    const std::int32_t partition = number % load.partitions;
    co_await reactor_.sleep_until(start + Duration::from_seconds(-1));
    co_await write(partition, 1);
    co_await reactor_.sleep_until(start);
    Random random(static_cast<std::uint64_t>(number) + 1);
    for (int i = 0; i < load.records; ++i) {
      co_await reactor_.sleep_until(reactor_.now() + Duration::from_us(random.between(0, 30'000)));
      const Instant sent = reactor_.now();
      co_await write(partition, load.value_bytes);
      const double trips =
          static_cast<double>((reactor_.now() - sent).us()) / static_cast<double>(load.round_trip.us()) - 1;
      cost.mean += (trips - cost.mean) / ++cost.records;
      cost.longest = std::max(cost.longest, trips);
    }
  }

  io::Reactor& reactor_;
  client::Cluster cluster_;
  client::Producer producer_;
  io::TaskGroup tasks_;
};

NodeSpec link_node(const LinkLoad& load, NodeId id) {
  const std::uint32_t cores = id == 1 ? load.leader_cores : 1;
  const NodePlace place{"node" + std::to_string(id), id, id == 1 ? NodeRole::both : NodeRole::broker, "node1"};
  configs::ConfigMap changes = load.settings;
  changes["highwater.cores"] = std::to_string(cores);
  changes["min.insync.replicas"] = "2";
  const auto settings = node_settings(place, changes);
  REQUIRE(settings.has_value());
  return {.name = place.host, .id = id, .cores = cores, .settings = *settings};
}

LinkCost replicate(const LinkLoad& load) {
  LinkCost cost;
  std::deque<NodeHost> nodes;  // outlive their programs
  io::sim::World world(1);
  io::sim::NetworkConditions& network = world.fabric().conditions();
  network.delay_min = network.delay_max = Duration{load.round_trip.nanoseconds / 2};
  network.slow_ppm = network.cut_ppm = 0;
  network.pipe_capacity = std::size_t{64} << 20;
  for (const NodeId id : {1, 2}) {
    NodeHost& node = nodes.emplace_back(world, link_node(load, id), silent_log_sink());
    node.machine().disk().conditions().sync_max = Duration::from_ms(1);
  }
  const NodeHost& follower = nodes.back();
  world.run_for(Duration::from_seconds(5));
  REQUIRE(follower.serving());
  const engine::FetcherCounters& counters = follower.node()->components().cores.front().fetcher->counters();
  const auto fetches_in = [&](Duration time) {
    const std::uint64_t before = counters.fetches;
    world.run_for(time);
    return counters.fetches - before;
  };

  io::sim::Machine& clients = world.add_machine({.name = "clients"});
  for (int number = 0; number < load.writers; ++number) {
    clients.start({.name = "writer"}, [&](io::sim::Process& process) -> std::unique_ptr<io::sim::Program> {
      return std::make_unique<LinkWriter>(process, load, number, cost);
    });
  }
  world.run_for(LinkWriter::warm_up);
  network.bytes_per_second = load.bytes_per_second;
  while (counters.copied_bytes < moved_record_bytes * static_cast<std::size_t>(load.moved_records)) {
    world.run_for(Duration::from_ms(10));
    cost.move = cost.move + Duration::from_ms(10);
    REQUIRE(cost.move < Duration::from_seconds(60));
  }
  cost.fetches = fetches_in(Duration::from_seconds(5));
  cost.idle_fetches = fetches_in(Duration::from_seconds(2));
  CHECK(cost.records == load.writers * load.records);
  return cost;
}

LinkLoad without_pipelining(LinkLoad load) {
  load.settings["replica.fetch.min.bytes"] = "2";
  return load;
}

TEST_CASE("on a long link a record does not wait for the round trip of an earlier fetch") {
  CHECK(replicate(without_pipelining({})).mean > 1.4);
  for (const LinkLoad& load : {LinkLoad{}, LinkLoad{.leader_cores = 3}, LinkLoad{.leader_cores = 3, .partitions = 3}}) {
    const LinkCost cost = replicate(load);
    CHECK(cost.mean < 1.2);
    CHECK(cost.longest < 2.3);
    CHECK(cost.idle_fetches <= 4);
  }
}

TEST_CASE("on a long link one partition fills the window of replica.fetch.response.max.bytes, and no more") {
  LinkLoad burst{.writers = 24, .records = 1, .value_bytes = 900'000};
  CHECK(replicate(burst).longest < 6);  // 24 with one fetch of 1 MiB at a time
  burst.writers = 12;
  burst.settings["replica.fetch.response.max.bytes"] = "2000000";
  CHECK(replicate(burst).longest > 5);
}

TEST_CASE("a move on a slow link delays other writes no more than with single fetches, as Apache Kafka sends them") {
  const LinkLoad load{.round_trip = Duration::from_ms(10),
                      .writers = 1,
                      .records = 12,
                      .bytes_per_second = 6'250'000,
                      .moved_records = 80};
  // The move lasts long enough for a probe of the round trip.
  const LinkCost single = replicate(without_pipelining(load));
  const LinkCost pipelined = replicate(load);
  CHECK(pipelined.mean <= single.mean);
  CHECK(pipelined.longest <= single.longest);
  CHECK(pipelined.move <= single.move);
}

TEST_CASE("a move fills a long, fast link") {
  const LinkLoad load{.writers = 1, .bytes_per_second = 125'000'000, .moved_records = 120};
  const LinkCost cost = replicate(load);
  CHECK(cost.move < Duration::from_ms(900));  // 480 ms at the full rate, 1,800 at 1 MiB per round trip
}

TEST_CASE("a short link costs no additional fetches") {
  const LinkLoad load{.round_trip = Duration::from_us(500)};
  CHECK(replicate(load).fetches == replicate(without_pipelining(load)).fetches);
}

}  // namespace
}  // namespace highwater::sim
