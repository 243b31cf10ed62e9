// Leading and following partitions with a network between them.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include "broker/engine/replication/fetcher/test_cluster.h"
#include "common/io/sim/fabric.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {
namespace {

TEST_CASE("followers copy what their leader has, and producers hear of it at once") {
  TestCluster cluster(1);
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(5));
  cluster.finish();
  CHECK(cluster.acknowledged[0].size() > 200);
}

TEST_CASE("a steady producer costs each follower one fetch per batch") {
  TestCluster cluster(1, 1);
  cluster.settings.segment_bytes = 1 << 20;
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(5));
  TestBroker& follower = *cluster.find(cluster.led(0).leader % TestCluster::nodes + 1);
  const std::size_t batches = cluster.acknowledged[0].size();
  REQUIRE(batches > 200);
  CHECK(follower.fetcher.counters().fetches < batches + batches / 10);
  cluster.finish();
}

io::Task<void> wait_for_records(TestNode& node) {
  const Offset end = node.host().find(test_partition())->store().end();
  const std::vector<ReadPart> parts = {{.partition = test_partition(), .offset = end, .max_bytes = 1 << 20}};
  ReadOptions options;
  options.deadline = node.reactor().now() + Duration::from_seconds(1);
  options.may_read_from_follower = true;
  const auto outcomes = co_await node.router().read(parts, options);
  CHECK(outcomes.front().size() != 0);
}

TEST_CASE("a follower lets a new high watermark wait only while it has no consumers") {
  TestCluster cluster(1, 1);
  cluster.settings.segment_bytes = 1 << 20;
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(1));
  const TestListener& leader = cluster.find(cluster.led(0).leader)->listener;
  CHECK(leader.delays_allowed > 0);
  for (NodeId id = 1; id <= TestCluster::nodes; ++id) {
    TestNode& node = cluster.find(id)->node;
    node.reactor().post([&node] { node.tasks.spawn(wait_for_records(node)); });
  }
  cluster.world.run_for(Duration::from_seconds(1));
  const std::uint64_t before = leader.delays_allowed;
  cluster.world.run_for(Duration::from_seconds(8));
  CHECK(leader.delays_allowed == before);
  cluster.world.run_for(Duration::from_seconds(3));
  CHECK(leader.delays_allowed > before);
}

TEST_CASE("a partition that joins a leader interrupts a fetch that waits behind the last records") {
  TestCluster cluster(1, 1);
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(1));
  cluster.producing = false;
  const NodeId leader = cluster.led(0).leader;
  TestBroker& follower = *cluster.find(leader % TestCluster::nodes + 1);
  // A fetch waits long only once it has reported the follower's last sync.
  const Partition& led = *cluster.find(leader)->node.host().find(test_partition());
  const auto is_reported = [&] { return led.high_watermark() == led.store().end(); };
  for (int ms = 0; ms < 400 && !is_reported(); ++ms) cluster.world.run_for(Duration::from_ms(1));
  REQUIRE(is_reported());
  const std::uint64_t before = follower.fetcher.counters().interruptions;
  follower.node.reactor().post([&] {
    Assignment assignment;
    assignment.partition = test_partition();
    assignment.topic = "topic";
    assignment.directory = test_directory_id;
    assignment.leader = leader;
    assignment.leader_epoch = cluster.led(0).epoch + 1;
    assignment.replicas = assignment.in_sync = {1, 2, 3};
    follower.node.host().assign(std::move(assignment), cluster.settings);
  });
  cluster.world.run_for(Duration::from_ms(10));
  CHECK(follower.fetcher.counters().interruptions == before + 1);
}

TEST_CASE("a throttled follower comes back slowly, and at once when nothing throttles it any more") {
  TestCluster cluster(3);
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(1));
  cluster.kill(3);
  cluster.world.run_for(Duration::from_seconds(10));
  cluster.start(3);
  quota::ReplicationThrottle& throttle = cluster.find(3)->node.host().follower_throttle();
  throttle.set_rate(1);
  throttle.set_topic(test_partition().topic_id, {.all = true, .some = {}});
  cluster.world.run_for(Duration::from_seconds(20));
  const std::uint64_t held_back = cluster.find(3)->fetcher.counters().copied_bytes;
  throttle.set_rate(quota::ReplicationThrottle::unlimited);
  cluster.world.run_for(Duration::from_seconds(2));
  CHECK(cluster.find(3)->fetcher.counters().copied_bytes > 5 * held_back);
  cluster.finish();
}

TEST_CASE("a follower stops fetching an idle partition when its directory fails") {
  TestCluster cluster(1, 1);
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(1));
  cluster.producing = false;
  cluster.world.run_for(Duration::from_seconds(2));
  TestBroker& follower = *cluster.find(cluster.led(0).leader % TestCluster::nodes + 1);
  const std::uint64_t fetches = follower.fetcher.counters().fetches;
  REQUIRE(fetches > 0);
  for (std::size_t i = 0; i < follower.node.host().directories().size(); ++i)
    follower.node.host().fail_directory(i, "a test");
  cluster.world.run_for(Duration::from_seconds(5));
  CHECK(follower.fetcher.counters().fetches == fetches);
}

io::Task<void> delete_first_record(TestNode& node, std::int32_t index, std::int32_t& deleted) {
  std::vector<DeleteQuery> queries{{test_partition(index), 1, node.reactor().now() + Duration::from_seconds(5)}};
  const auto results = co_await node.router().delete_records(std::move(queries));
  if (results.front().error == ErrorCode::none) ++deleted;
}

TEST_CASE("followers report the new starts of idle partitions whose leaders delete records at the same time") {
  constexpr std::int32_t partitions = 6;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    std::int32_t deleted = 0;
    TestCluster cluster(seed, partitions);
    cluster.start_all();
    cluster.world.run_for(Duration::from_seconds(1));
    for (std::int32_t index = 0; index < partitions; ++index) {
      const NodeId wanted = index % TestCluster::nodes + 1;
      for (NodeId turn = 0; turn < TestCluster::nodes && cluster.led(index).leader != wanted; ++turn)
        cluster.elect_another(index);
    }
    cluster.world.run_for(Duration::from_seconds(1));
    cluster.producing = false;
    cluster.world.run_for(Duration::from_seconds(2));
    REQUIRE(cluster.led(0).leader != cluster.led(1).leader);
    for (std::int32_t index = 0; index < partitions; ++index) {
      TestNode& node = cluster.find(cluster.led(index).leader)->node;
      node.reactor().post([&node, index, &deleted] { node.tasks.spawn(delete_first_record(node, index, deleted)); });
    }
    cluster.world.run_for(Duration::from_seconds(6));
    CHECK(deleted == partitions);
  }
}

TEST_CASE("a follower whose last batch has a damaged leader epoch fetches it again") {
  TestCluster cluster(1, 1);
  cluster.start_all();
  cluster.world.run_for(Duration::from_seconds(1));
  const NodeId follower = cluster.led(0).leader % TestCluster::nodes + 1;
  const Partition& partition = *cluster.find(follower)->node.host().find(test_partition());
  const std::string path = fmt::format("{}/{:020}.log", partition.identity().path,
                                       partition.store().segment_base_of(partition.store().end() - 1));
  cluster.kill(follower);
  auto& disk = cluster.machines[static_cast<std::size_t>(follower - 1)]->disk();
  const std::string segment = *disk.content(path);
  records::BatchScanner scanner(as_bytes(segment));
  std::size_t last_size = 0;
  while (const auto batch = scanner.next()) last_size = batch->bytes.size();
  REQUIRE(disk.flip_bit(path, segment.size() - last_size + 13, 0));
  cluster.world.run_for(Duration::from_seconds(1));
  cluster.finish();
}

TEST_CASE("a follower whose log was cut learns the watermark though nothing new is written") {
  std::uint64_t cuts = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    TestCluster cluster(seed, 1);
    cluster.start_all();
    cluster.world.run_for(Duration::from_seconds(1));
    const NodeId leader = cluster.led(0).leader;
    io::sim::Machine& machine = *cluster.machines[static_cast<std::size_t>(leader - 1)];
    for (io::sim::Machine* const other : cluster.machines)
      if (other != &machine) cluster.world.fabric().cut(machine, *other);
    cluster.world.run_for(Duration::from_ms(50));
    cluster.kill(leader);
    cluster.producing = false;
    cluster.world.run_for(Duration::from_seconds(2));  // the others have a leader, and the watermark is at their end
    cluster.finish();
    cuts += cluster.find(leader)->fetcher.counters().cuts;
  }
  CHECK(cuts > 0);
}

TEST_CASE("after crashes, elections and cut connections all logs are equal and have what was acknowledged") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    TestCluster cluster(seed);
    // With a slow disk, a follower has unsynced records at most of the faults.
    if (seed % 2 == 0) cluster.machines[seed % TestCluster::nodes]->disk().conditions().slowness = 10;
    cluster.start_all();
    cluster.world.run_for(Duration::from_ms(500));
    for (int i = 0; i < 25; ++i) {
      const auto node = static_cast<NodeId>(cluster.random.between(1, TestCluster::nodes));
      const auto other = static_cast<NodeId>(cluster.random.between(1, TestCluster::nodes));
      io::sim::Machine& machine = *cluster.machines[static_cast<std::size_t>(node - 1)];
      switch (cluster.random.between(0, 8)) {
        case 0:
          cluster.kill(node);
          break;
        case 1:
          cluster.cut_power(node);
          break;
        case 2:
          cluster.elect_another(static_cast<std::int32_t>(cluster.random.between(0, 1)));
          break;
        case 3:
          cluster.world.fabric().reset_one(machine, cluster.random);
          break;
        case 4:
          cluster.world.fabric().cut(machine, *cluster.machines[static_cast<std::size_t>(other - 1)]);
          break;
        case 5:
          cluster.world.fabric().heal_all();
          break;
        case 6:
          if (TestBroker* const broker = cluster.find(node)) broker->listener.reads_ahead ^= true;
          break;
        default:
          cluster.start(node);
      }
      cluster.world.run_for(Duration::from_ms(cluster.random.between(1, 600)));
    }
    cluster.finish();
  }
}

}  // namespace
}  // namespace highwater::engine
