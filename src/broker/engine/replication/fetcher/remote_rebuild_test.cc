// Followers of a leader that has removed uploaded segments.
#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/engine/remote/copies/test_uploader.h"
#include "broker/engine/replication/fetcher/test_cluster.h"
#include "broker/engine/replication/partition/hosted_partitions.h"

namespace highwater::engine {
namespace {

// Partition 0 is uploaded. Retention first runs 30 s after a node's start, then every 5 s.
struct TieredCluster : TestCluster {
  explicit TieredCluster(std::uint64_t seed, std::int32_t partitions = 1)
      : TestCluster(seed, partitions), remote(std::make_shared<TestRemote>(world)) {
    settings.remote_storage = true;
    settings.local_retention_bytes = 50'000;
    produce_pause_max = Duration::from_ms(150);
    extend = [shared = remote](TestNode& node) {
      auto uploader = std::make_shared<TestUploader>(node, *shared);
      uploader->upload_from_now_on();
      return uploader;
    };
  }

  LogStore& log_of(NodeId id, std::int32_t index = 0) {
    return find(id)->node.host().find(test_partition(index))->store();
  }
  void run(std::int64_t seconds) { world.run_for(Duration::from_seconds(seconds)); }
  // Node 1 misses more than the others keep.
  void leave_one_behind() {
    start_all();
    run(2);
    elect_another(0);
    run(1);
    kill(1);
    run(10);
    elect_another(0);
    run(20);
    REQUIRE(log_of(led(0).leader).local_start() > 100);
  }
  void check_same_history() {
    finish();
    for (NodeId id = 1; id <= nodes; ++id) {
      CHECK(log_of(id).start() == 0);
      log::EpochCache epochs = log_of(led(0).leader).admission().epochs();
      epochs.truncate_from_end(log_of(id).end());
      if (id != led(0).leader) CHECK(log_of(id).admission().epochs().checkpoint_text() == epochs.checkpoint_text());
    }
  }

  std::shared_ptr<TestRemote> remote;
};

// KAFKA-15695
TEST_CASE("a follower continues behind the remote records, and keeps the start when it leads") {
  TieredCluster cluster(1);
  cluster.leave_one_behind();
  const Offset local_start = cluster.log_of(cluster.led(0).leader).local_start();
  cluster.start(1);
  cluster.run(1);
  CHECK(cluster.log_of(1).local_start() >= local_start);
  CHECK(cluster.log_of(1).segments().count() > 2);
  CHECK(cluster.find(1)->node.host().counters().set_asides == 0);
  while (cluster.led(0).leader != 1) cluster.elect_another(0);
  cluster.check_same_history();
}

TEST_CASE("an empty follower can skip all that is uploaded") {
  TieredCluster cluster(2);
  cluster.fetching.starts_at_last_tiered_offset = true;
  cluster.start_all();
  cluster.kill(1);
  cluster.run(34);
  const Offset uploaded = cluster.log_of(cluster.led(0).leader).tiered().uploaded_end().value();
  REQUIRE(uploaded > cluster.log_of(cluster.led(0).leader).local_start());
  cluster.start(1);
  cluster.run(1);
  CHECK(cluster.log_of(1).local_start() >= uploaded);
  cluster.check_same_history();
}

TEST_CASE("a store that hangs holds up only the partition that needs it") {
  TieredCluster cluster(3, 2);
  cluster.leave_one_behind();
  while (cluster.led(1).leader != cluster.led(0).leader) cluster.elect_another(1);
  cluster.remote->bucket.set_script(
      [](io::sim::ObjectOperation, std::string_view) { return io::sim::ObjectFault::hang; });
  cluster.start(1);
  cluster.run(3);
  CHECK(cluster.led(1).in_sync.size() == 3);
  CHECK(cluster.led(0).in_sync.size() == 2);
  CHECK(cluster.log_of(1).local_start() == 0);
  cluster.run(10);
  CHECK(cluster.find(1)->fetcher.counters().remote_rebuild_errors > 0);
  cluster.remote->bucket.set_script(nullptr);
  cluster.check_same_history();
}

TEST_CASE("a follower whose power fails while it restarts from the store catches up") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    TieredCluster cluster(seed);
    cluster.leave_one_behind();
    for (int cuts = 0; cuts < 8; ++cuts) {
      cluster.start(1);
      for (int i = 0; i < 1000 && cluster.find(1)->fetcher.counters().remote_rebuilds == 0; ++i)
        cluster.world.run_for(Duration::from_ms(1));
      cluster.world.run_for(Duration::from_us(cluster.random.between(10'000, 100'000)));
      cluster.cut_power(1);
    }
    cluster.start(1);
    cluster.run(1);
    CHECK_FALSE(cluster.find(1)->node.host().hosted().find(test_partition())->is_suspect());
    cluster.check_same_history();
  }
}

// KAFKA-15241
TEST_CASE("after an unclean election a follower truncates into its remote records, and sets the local ones aside") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    TieredCluster cluster(seed);
    cluster.start_all();
    cluster.run(33);
    while (cluster.led(0).leader == 1) cluster.elect_another(0);
    cluster.run(1);
    cluster.kill(1);
    cluster.run(17);
    const Offset lost_local_start = cluster.log_of(2).local_start();
    cluster.start(1);
    cluster.elect_uncleanly(0, 1);
    cluster.run(2);
    REQUIRE(cluster.log_of(1).end() < lost_local_start);
    CHECK(cluster.find(2)->node.host().counters().set_asides == 1);
    cluster.check_same_history();
  }
}

}  // namespace
}  // namespace highwater::engine
