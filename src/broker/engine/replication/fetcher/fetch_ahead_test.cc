// Followers whose disk is behind their fetches.
#include <doctest/doctest.h>

#include "broker/engine/replication/fetcher/test_cluster.h"
#include "broker/machines/replica/fetch_pacer.h"

namespace highwater::engine {
namespace {

io::Task<void> append_unreplicated(TestNode& node, std::int32_t index, int batches, std::size_t bytes) {
  for (int i = 0; i < batches; ++i) {
    Slice batch = one_record(std::string(bytes, 'x'));
    const AppendOutcome outcome = co_await node.append(std::move(batch), Acks::leader, index);
    CHECK(outcome.error == ErrorCode::none);
  }
}

io::Task<void> move_to_other_directory(TestNode& node, std::int32_t index) {
  std::vector<MoveQuery> queries;
  queries.push_back({test_partition(index), 1});
  const auto errors = co_await node.router().move_logs(std::move(queries));
  CHECK(errors.front() == ErrorCode::none);
}

io::Task<void> raise_log_start(TestNode& node, std::int32_t index) {
  std::vector<DeleteQuery> queries{{test_partition(index), 1, node.reactor().now() + Duration::from_seconds(5)}};
  (void)co_await node.router().delete_records(std::move(queries));
}

// Both partitions have one leader. One follower keeps partition 0 on a disk of its own.
struct TwoDisks {
  TwoDisks() {
    cluster.settings.segment_bytes = 1 << 30;
    cluster.fetching.partition_bytes_max.reset();
    cluster.start_all();
    run_ms(1'000);
    leader_id = cluster.led(0).leader;
    follower_id = leader_id % TestCluster::nodes + 1;
    REQUIRE(cluster.led(1).leader == leader_id);
    TestNode& node = follower().node;
    node.reactor().post([&node] { node.tasks.spawn(move_to_other_directory(node, 0)); });
    run_ms(2'000);
    REQUIRE(copy().identity().directory == 1);
    REQUIRE(cluster.led(0).in_sync.size() == 3);
  }

  void run_ms(std::int64_t ms) { cluster.world.run_for(Duration::from_ms(ms)); }
  void hang_syncs(const char* folder) {
    cluster.machines[static_cast<std::size_t>(follower_id - 1)]->disk().conditions().syncs_hang_under = folder;
  }
  void append(int batches, std::size_t bytes) {
    TestNode& node = leader().node;
    node.reactor().post([&node, batches, bytes] { node.tasks.spawn(append_unreplicated(node, 0, batches, bytes)); });
  }
  TestBroker& leader() { return *cluster.find(leader_id); }
  TestBroker& follower() { return *cluster.find(follower_id); }
  const Partition& led() { return *leader().node.host().find(test_partition(0)); }
  const Partition& copy() { return *follower().node.host().find(test_partition(0)); }

  TestCluster cluster{1};
  NodeId leader_id = no_node;
  NodeId follower_id = no_node;
};

TEST_CASE("a follower fetches beside a sync that hangs, and only its synced end counts") {
  TwoDisks rig;
  rig.hang_syncs(other_directory);
  rig.run_ms(100);
  const Offset synced = rig.copy().store().committed_end();
  rig.append(20, 100);
  rig.run_ms(1'000);
  CHECK(rig.copy().store().end() > synced + 20);
  CHECK(rig.copy().store().end() == rig.led().store().end());
  CHECK(rig.led().high_watermark() == synced);

  rig.hang_syncs("");
  rig.run_ms(200);
  CHECK(rig.led().high_watermark() > synced + 20);
  rig.cluster.finish();
}

TEST_CASE("a partition whose sync hangs takes a bounded number of bytes, and the others go on") {
  constexpr std::size_t batch_bytes = 500'000;
  TwoDisks rig;
  const std::size_t at_start = rig.cluster.acknowledged[1].size();
  rig.run_ms(1'000);
  const std::size_t usual = rig.cluster.acknowledged[1].size() - at_start;

  rig.hang_syncs(other_directory);
  const std::uint64_t copied_before = rig.follower().fetcher.counters().copied_bytes;
  rig.append(40, batch_bytes);
  rig.run_ms(1'500);
  const std::uint64_t copied = rig.follower().fetcher.counters().copied_bytes - copied_before;
  CHECK(copied >= replica::FetchPacer::shared_bytes_max);
  CHECK(copied < replica::FetchPacer::shared_bytes_max + 4 * batch_bytes);
  CHECK(rig.copy().store().end() < rig.led().store().end());

  const std::size_t before = rig.cluster.acknowledged[1].size();
  rig.run_ms(1'000);
  CHECK(rig.cluster.acknowledged[1].size() - before > usual * 3 / 4);
  CHECK(rig.cluster.led(0).in_sync.size() == 3);

  rig.hang_syncs("");
  const Offset end = rig.led().store().end();
  rig.run_ms(1'000);
  CHECK(rig.led().high_watermark() >= end);
}

TEST_CASE("the checkpoint of a new log start holds up no fetch") {
  TwoDisks rig;
  rig.hang_syncs(other_directory);
  TestNode& node = rig.leader().node;
  node.reactor().post([&node] { node.tasks.spawn(raise_log_start(node, 0)); });
  rig.run_ms(100);
  REQUIRE(rig.copy().is_start_moving());
  const std::size_t before = rig.cluster.acknowledged[1].size();
  rig.run_ms(300);  // not long enough to count as silent
  CHECK(rig.cluster.acknowledged[1].size() > before + 10);
  CHECK(rig.led().lowest_start() == 0);

  rig.hang_syncs("");
  rig.run_ms(200);
  CHECK(rig.led().lowest_start() == 1);
}

TEST_CASE("a leader that stops reading ahead counts nothing unsynced, and is then asked for more at once") {
  TwoDisks rig;
  CHECK(rig.leader().listener.partition_bytes_asked == 1 << 20);
  rig.hang_syncs(other_directory);
  rig.append(20, 100);
  rig.run_ms(500);
  const Offset synced = rig.copy().store().committed_end();
  REQUIRE(rig.copy().store().end() > synced);

  rig.leader().listener.reads_ahead = false;
  rig.run_ms(100);
  const std::uint64_t fetches = rig.follower().fetcher.counters().fetches;
  rig.run_ms(200);  // not long enough to count as silent
  CHECK(rig.follower().fetcher.counters().fetches == fetches);
  CHECK(rig.led().high_watermark() == synced);

  rig.hang_syncs("");
  rig.run_ms(1'000);
  CHECK(rig.leader().listener.partition_bytes_asked == 8 << 20);
  rig.cluster.finish();
}

}  // namespace
}  // namespace highwater::engine
