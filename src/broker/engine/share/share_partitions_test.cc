#include "broker/engine/share/share_partitions.h"

#include <doctest/doctest.h>

#include <deque>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/test_dead_letter_topics.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

using Ranges = std::vector<share::Acquired>;

// Reads return an empty state at once; the test completes the writes.
struct HeldWrites final : SharePersister {
  explicit HeldWrites(io::Reactor& on) : reactor(on) {}

  io::Future<share_state::Outcome> call(share_state::Key, share_state::Operation operation) override {
    auto [promise, future] = reactor.make_future<share_state::Outcome>();
    if (const auto* read = std::get_if<share_state::Read>(&operation)) {
      read_epochs.push_back(read->leader_epoch);
      share_state::Outcome state;
      state.start_offset = 0;
      promise.complete(std::move(state));
    } else {
      writes.emplace_back(std::get<share_state::Write>(operation), std::move(promise));
    }
    return std::move(future);
  }
  void finish(ErrorCode error) {
    REQUIRE(writes.size() == 1);
    share_state::Outcome outcome;
    outcome.error = error;
    writes.front().second.complete(std::move(outcome));
    writes.pop_front();
  }

  io::Reactor& reactor;
  std::vector<Epoch> read_epochs;
  std::deque<std::pair<share_state::Write, io::Promise<share_state::Outcome>>> writes;
};

// One member on one partition.
struct Worker {
  explicit Worker(TestNode& on)
      : node(on),
        persister(on.reactor()),
        shares({on.cores(), 0, std::make_shared<ShareNode>(on.cores(), configs::ConfigMap()), image, on.host(),
                on.router(), persister, dead_letters, Logger(silent_log_sink(), "test")}),
        caller{shares.node().begin_fetch({"group", "member"}, connection)->member, {}} {}

  io::Task<ShareFetchOutcome> fetch(std::int64_t records, io::MemoryPool::Lease* reservation = nullptr) {
    const ShareFetchOptions options{.budget = {{.max_records = records, .batch_size = records}, 1 << 20},
                                    .deadline = node.reactor().now() + Duration::from_seconds(10),
                                    .reservation = reservation};
    std::vector<TopicPartition> parts{test_partition()};
    auto outcomes = co_await shares.fetch(caller, std::move(parts), options);
    co_return std::move(outcomes.front());
  }
  io::Future<std::vector<ShareError>> accept(Offset offset) {
    return shares.acknowledge(caller, {{test_partition(), {{offset, offset, {1}}}}});
  }
  void assign(NodeId leader, Epoch epoch) {
    Assignment assignment = test_assignment(test_partition());
    assignment.leader = leader;
    assignment.leader_epoch = epoch;
    if (leader != test_node_id) assignment.replicas.push_back(leader);
    node.host().assign(std::move(assignment), {});
  }

  TestNode& node;
  metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
  HeldWrites persister;
  TestDeadLetterTopics dead_letters;
  SharePartitions shares;
  ShareNode::Connection connection;
  ShareCaller caller;
};

io::Task<void> start_with_records(TestNode& node, int records) {
  co_await node.start(1, 0);
  for (int i = 0; i < records; ++i) co_await node.append(one_record("job"));
}

io::Task<void> write_a_large_batch(TestNode& node) {
  co_await node.start(1, 0);
  co_await node.append(one_record(std::string(900'000, 'v')));
  co_await node.stop();
}

io::Task<void> free_memory_later(TestNode& node, std::size_t unsent) {
  co_await pause(node, Duration::from_seconds(20));
  node.host().fetch_memory().set_unsent(unsent, 0);
}

io::Task<void> fetch_with_little_memory(TestNode& node) {
  co_await node.start(1, 1);
  Worker worker(node);
  const std::size_t limit = ReplicaManagerOptions().fetch_bytes;
  node.host().fetch_memory().set_unsent(limit, 0);
  node.tasks.spawn(free_memory_later(node, limit - 1));
  const Instant began = node.reactor().now();
  io::MemoryPool::Lease reservation;
  ShareFetchOutcome fetched = co_await worker.fetch(1, &reservation);
  CHECK(node.reactor().now() - began >= Duration::from_seconds(20));
  // The first fetch may have had to load the partition.
  if (fetched.acquired.empty()) fetched = co_await worker.fetch(1, &reservation);
  CHECK(fetched.acquired == Ranges{{0, 0, 1}});
  CHECK((fetched.bytes > 900'000 && node.host().fetch_memory().reserved() == fetched.bytes));
}

TEST_CASE("a share fetch waits for memory, and then gets a batch that is larger than what is free") {
  Rig rig;
  rig.run(write_a_large_batch);
  rig.run(fetch_with_little_memory);
}

io::Task<void> acknowledge_during_a_write(TestNode& node) {
  co_await start_with_records(node, 3);
  Worker worker(node);
  const ShareFetchOutcome fetched = co_await worker.fetch(3);
  CHECK(fetched.acquired == Ranges{{0, 2, 1}});
  auto first = worker.accept(0);
  auto second = worker.accept(1);
  auto third = worker.accept(2);
  co_await pause(node, Duration::from_seconds(1));
  CHECK_FALSE(first.is_ready());
  worker.persister.finish(ErrorCode::coordinator_not_available);
  auto errors = co_await std::move(first);
  CHECK(errors.front().code == ErrorCode::coordinator_not_available);
  CHECK(worker.persister.writes.at(0).first.batches == std::vector<share_state::Batch>{{1, 2, 2, 1}});
  CHECK_FALSE(second.is_ready());
  worker.persister.finish(ErrorCode::none);
  errors = co_await std::move(third);
  CHECK(errors.front().code == ErrorCode::none);
  auto again = worker.accept(0);
  worker.persister.finish(ErrorCode::none);
  errors = co_await std::move(again);
  CHECK(errors.front().code == ErrorCode::none);
  worker.connection.reset();
  co_await pause(node, Duration::from_seconds(1));
  CHECK(worker.shares.leader().drivers().empty());
}

TEST_CASE("acknowledgements wait for their write and share it, and a failed one can be repeated") {
  Rig().run(acknowledge_during_a_write);
}

io::Task<void> watch_after_the_load(TestNode& node) {
  co_await start_with_records(node, 0);
  Worker worker(node);
  const ShareFetchOutcome fetched = co_await worker.fetch(1);
  CHECK_FALSE(fetched.awaits_load);
  for (const bool awaits_load : {false, true}) {
    bool is_woken = false;
    const ShareLeader::WatchId id(1, 1);
    worker.shares.leader().watch(id, worker.caller, {{test_partition(), awaits_load}}, [&] { is_woken = true; });
    CHECK(is_woken == awaits_load);
    worker.shares.leader().unwatch(id);
  }
}

TEST_CASE("a fetch of another core is woken if the load has ended between its attempt and its wait") {
  Rig().run(watch_after_the_load);
}

io::Task<void> change_leaders(TestNode& node) {
  co_await start_with_records(node, 2);
  Worker worker(node);
  co_await worker.fetch(1);
  worker.assign(test_node_id, 1);
  ShareFetchOutcome fetched = co_await worker.fetch(1);
  CHECK(fetched.acquired == Ranges{{1, 1, 1}});
  auto late = worker.accept(0);
  worker.assign(test_node_id, 3);
  fetched = co_await worker.fetch(1);
  CHECK(fetched.acquired == Ranges{{0, 0, 1}});
  CHECK(worker.persister.read_epochs == std::vector<Epoch>{0, 3});
  worker.persister.finish(ErrorCode::none);
  const auto errors = co_await std::move(late);
  CHECK(errors.front().code == ErrorCode::not_leader_or_follower);
}

TEST_CASE("the state is loaded again if another broker may have led, and older writes are then not confirmed") {
  Rig().run(change_leaders);
}

io::Task<void> resign_later(Worker& worker) {
  co_await pause(worker.node, Duration::from_seconds(1));
  worker.assign(test_node_id + 1, 1);
}

io::Task<void> lose_leadership(TestNode& node) {
  co_await start_with_records(node, 0);
  Worker worker(node);
  const Instant begun = node.reactor().now();
  node.tasks.spawn(resign_later(worker));
  const ShareFetchOutcome fetched = co_await worker.fetch(1);
  CHECK(fetched.error == ErrorCode::not_leader_or_follower);
  CHECK(node.reactor().now() - begun < Duration::from_seconds(2));
}

TEST_CASE("a waiting fetch ends when the broker stops leading") { Rig().run(lose_leadership); }

}  // namespace
}  // namespace highwater::engine
