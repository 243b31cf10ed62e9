#include "broker/engine/replication/partition/leader_lease.h"

#include <cstdlib>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr NodeId lease_follower = 2;

io::Task<void> lead_with_follower(TestNode& node) {
  co_await node.start(2, 0);
  Assignment assignment = test_assignment(test_partition());
  assignment.replicas = assignment.in_sync = {test_node_id, lease_follower};
  assignment.partition_epoch = 1;
  node.host().assign(std::move(assignment), {});
  CHECK(node.host().lease().renew(Instant::never(), {}).empty());
}

io::Future<std::vector<AppendOutcome>> begin_acks_one(TestNode& node) {
  std::vector<AppendPart> parts;
  parts.push_back({test_partition(), one_record("a")});
  return node.router().append(std::move(parts), {.acks = Acks::leader});
}

io::Future<std::vector<ReadOutcome>> replicate_up_to(TestNode& node, Offset end) {
  return node.router().read({{.partition = test_partition(), .offset = end}}, {.replica = lease_follower});
}

io::Task<void> acknowledge_under_lease(TestNode& node) {
  co_await lead_with_follower(node);
  LeaderLease& lease = node.host().lease();
  const std::vector<Uuid> topics{test_partition().topic_id};
  auto unprotected = begin_acks_one(node);
  co_await pause(node, Duration::from_seconds(1));
  CHECK(lease.renew(Instant::never(), {}) == topics);
  CHECK_FALSE(unprotected.is_ready());
  lease.renew(node.reactor().now() + Duration::from_seconds(1), topics);
  CHECK(unprotected.is_ready());

  co_await pause(node, Duration::from_seconds(1));
  auto expired = begin_acks_one(node);
  co_await pause(node, Duration::from_seconds(1));
  CHECK_FALSE(expired.is_ready());
  (void)co_await replicate_up_to(node, 2);
  CHECK(expired.is_ready());
}

TEST_CASE("acks=1 is acknowledged before replication only in a protected topic and under the lease") {
  Rig rig;
  rig.run(acknowledge_under_lease);
}

io::Task<void> stop_writing(TestNode& node) {
  co_await lead_with_follower(node);
  LeaderLease& lease = node.host().lease();
  auto written = begin_acks_one(node);
  const std::vector<Uuid> topics = lease.renew(Instant::never(), {});
  co_await pause(node, Duration::from_seconds(31));
  CHECK(lease.renew(Instant::never(), topics).size() == 1);
  (void)co_await replicate_up_to(node, 1);
  co_await pause(node, Duration::from_seconds(31));
  CHECK(lease.renew(Instant::never(), topics).empty());
  auto again = begin_acks_one(node);
  co_await pause(node, Duration::from_seconds(1));
  CHECK_FALSE(again.is_ready());
  CHECK(lease.renew(Instant::never(), {}) == topics);
}

TEST_CASE("an idle topic stays declared until its acks=1 writes are replicated") {
  Rig rig;
  TestNode& node = rig.start(stop_writing);
  rig.world.run_for(Duration::from_seconds(70));
  CHECK(node.tasks.size() == 0);
  rig.machine.kill(*rig.process);
}

io::Task<void> read_without_lease(TestNode& node) {
  co_await lead_with_follower(node);
  LeaderLease& lease = node.host().lease();
  lease.renew(node.reactor().now(), {});
  const ReadOutcome refused = co_await node.read(0, 0);
  CHECK(refused.error == ErrorCode::not_leader_or_follower);
  const ReadOutcome sole_replica = co_await node.read(0, 1);
  CHECK(sole_replica.error == ErrorCode::none);
  auto waiting = node.router().read({{.partition = test_partition()}}, {});
  co_await pause(node, Duration::from_seconds(1));
  CHECK_FALSE(waiting.is_ready());
  lease.renew(Instant::never(), {});
  const std::vector<ReadOutcome> served = co_await std::move(waiting);
  CHECK(served.front().error == ErrorCode::none);
}

TEST_CASE("a consumer's read waits for the lease, and is refused if it does not come") {
  Rig rig;
  rig.run(read_without_lease);
}

// In a turn that began at time zero.
class PausedReactor final : public io::Reactor {
 public:
  Instant now() const override { return {}; }
  Instant precise_now() const override { return now() + pause_length; }
  WallTime wall_now() const override { return {}; }
  WallTime expiry_now() const override { return {}; }
  io::Network& network() override { std::abort(); }
  io::FileSystem& files() override { std::abort(); }
  Random& random() override { std::abort(); }
  io::Future<io::Done> sleep_until(Instant) override { std::abort(); }
  void post(std::move_only_function<void()>) override { std::abort(); }
  bool offload(std::move_only_function<void()>, std::move_only_function<void()>) override { return false; }

  Duration pause_length;
};

TEST_CASE("the lease expires during a pause within a turn") {
  PausedReactor reactor;
  HostedPartitions partitions;
  LeaderLease lease(reactor, partitions);
  lease.renew(reactor.now() + Duration::from_seconds(1), {});
  CHECK(lease.is_held());
  reactor.pause_length = Duration::from_seconds(2);
  CHECK_FALSE(lease.is_held());
}

}  // namespace
}  // namespace highwater::engine
