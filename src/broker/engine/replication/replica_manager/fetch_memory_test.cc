// Fetches that take their memory from FetchMemory.
#include "broker/engine/replication/partition/fetch_memory.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr std::int32_t filled_partitions = 8;
constexpr std::size_t value_bytes = 300'000;
constexpr NodeId copying_replica = 2;

// Leaves this much of the consumers' pool on core 0, as if the rest were unsent responses.
void leave_free(TestNode& node, std::size_t bytes) {
  node.host().fetch_memory().set_unsent(ReplicaManagerOptions().fetch_bytes - bytes, 0);
}

std::size_t reserved_bytes(TestNode& node) { return node.host().fetch_memory().reserved(); }

// The partitions from `first` on, each from `offset`.
std::vector<ReadPart> parts_from(std::int32_t first, Offset offset) {
  std::vector<ReadPart> parts;
  for (std::int32_t index = first; index < filled_partitions; ++index)
    parts.push_back({.partition = test_partition(index), .offset = offset, .max_bytes = 1 << 20});
  return parts;
}

ReadOptions reserving(TestNode& node, FetchMemory::Lease& lease, Duration wait = {}) {
  return {.isolation = Isolation::read_committed, .deadline = node.reactor().now() + wait, .reservation = &lease};
}

std::size_t bytes_in(const std::vector<ReadOutcome>& outcomes) {
  std::size_t sum = 0;
  for (const ReadOutcome& outcome : outcomes) sum += outcome.size();
  return sum;
}

io::Task<void> write_one_batch_each(TestNode& node) {
  co_await node.start(filled_partitions, 0);
  for (std::int32_t index = 0; index < filled_partitions; ++index)
    (void)co_await node.append(one_record(std::string(value_bytes, 'v')), Acks::all, index);
  co_await node.stop();
}

// After a restart, so that the batches come from the files.
void run_after_restart(Script script) {
  for (const std::uint32_t cores : {1U, 4U}) {
    CAPTURE(cores);
    Rig rig(cores);
    rig.run(write_one_batch_each, cores);
    rig.run(script, cores);
  }
}

struct Crowd {
  std::size_t held = 0;
  std::size_t held_max = 0;
  std::size_t finished = 0;
};

// Keeps each response for a while, as a connection does until it is sent.
io::Task<void> catch_up(TestNode& node, Crowd& crowd) {
  for (std::int32_t next = 0; next < filled_partitions;) {
    FetchMemory::Lease lease;
    auto reading = node.router().read(parts_from(next, 0), reserving(node, lease));
    const auto outcomes = co_await std::move(reading);
    REQUIRE(outcomes.front().size() > value_bytes);
    CHECK(lease.bytes() == bytes_in(outcomes));
    for (std::size_t i = 0; i < outcomes.size() && outcomes[i].size() != 0; ++i) ++next;
    crowd.held += bytes_in(outcomes);
    crowd.held_max = std::max(crowd.held_max, crowd.held);
    co_await pause(node, Duration::from_ms(10));
    crowd.held -= bytes_in(outcomes);
  }
  ++crowd.finished;
}

io::Task<void> catch_up_together(TestNode& node) {
  co_await node.start(filled_partitions, 1);
  constexpr std::size_t share = 4 << 20;
  constexpr std::size_t consumers = 40;
  leave_free(node, share);
  Crowd crowd;
  for (std::size_t i = 0; i < consumers; ++i) node.tasks.spawn(catch_up(node, crowd));
  std::size_t reserved_max = 0;
  while (crowd.finished < consumers) {
    reserved_max = std::max(reserved_max, reserved_bytes(node));
    co_await pause(node, Duration::from_ms(1));
  }
  CHECK(reserved_max <= share + (2 << 20));
  CHECK(crowd.held_max <= share + (2 << 20));
  CHECK(crowd.held_max >= share / 2);
  CHECK(reserved_bytes(node) == 0);
}

TEST_CASE("consumers that catch up together stay within their share, and none gets an empty response") {
  run_after_restart(catch_up_together);
}

io::Task<void> read_without_enough_memory(TestNode& node) {
  co_await node.start(filled_partitions, 1);
  const ReadOptions options{.memory_bytes = value_bytes / 2};
  std::vector<ReadPart> parts = parts_from(filled_partitions - 1, 0);
  const auto refused = co_await node.router().read(parts, options);
  CHECK((refused.front().error == ErrorCode::none && refused.front().size() == 0));
  const ReadOptions enough{.memory_bytes = refused.front().needs_bytes};
  const auto served = co_await node.router().read(parts, enough);
  CHECK((served.front().size() > value_bytes && served.front().size() == enough.memory_bytes));
}

TEST_CASE("a batch that exceeds the reservation is not read, and its size is reported") {
  run_after_restart(read_without_enough_memory);
}

io::Task<void> wait_in_order(TestNode& node) {
  co_await node.start(filled_partitions, 1);
  leave_free(node, 0);
  std::vector<FetchMemory::Lease> leases(3);
  std::vector<io::Future<std::vector<ReadOutcome>>> reads;
  for (FetchMemory::Lease& lease : leases) {
    reads.push_back(node.router().read(parts_from(0, 0), reserving(node, lease, Duration::from_ms(10))));
    co_await pause(node, Duration::from_ms(100));
  }
  CHECK(reserved_bytes(node) == 0);
  leave_free(node, 1);
  for (std::size_t i = 0; i < reads.size(); ++i) {
    co_await pause(node, Duration::from_seconds(1));
    for (std::size_t later = i; later < reads.size(); ++later) CHECK(reads[later].is_ready() == (later == i));
    const auto outcomes = co_await std::move(reads[i]);
    CHECK(outcomes.front().size() > value_bytes);
    leases[i] = {};
  }
}

TEST_CASE("fetches wait for memory in the order of their arrival, also past their deadlines") {
  run_after_restart(wait_in_order);
}

io::Task<void> park_without_memory(TestNode& node) {
  co_await node.start(filled_partitions, 1);
  FetchMemory::Lease lease;
  ReadOptions options = reserving(node, lease, Duration::from_seconds(2));
  options.min_bytes = 10 << 20;
  auto too_little = node.router().read(parts_from(0, 0), options);
  co_await pause(node, Duration::from_seconds(1));
  CHECK((!too_little.is_ready() && reserved_bytes(node) == 0));
  const auto all = co_await std::move(too_little);
  CHECK(bytes_in(all) > filled_partitions * value_bytes);
  lease = {};

  leave_free(node, 0);
  auto at_the_end = node.router().read(parts_from(0, 1), reserving(node, lease, Duration::from_ms(500)));
  const auto nothing = co_await std::move(at_the_end);
  CHECK((bytes_in(nothing) == 0 && nothing.front().high_watermark == 1));
}

TEST_CASE("a long poll holds no memory, and needs none to end without records") {
  run_after_restart(park_without_memory);
}

io::Task<void> follow_while_consumers_wait(TestNode& node) {
  co_await node.open_directories();
  for (std::int32_t index = 0; index < filled_partitions; ++index) {
    Assignment assignment = test_assignment(test_partition(index));
    assignment.leader_epoch = 1;
    assignment.replicas.push_back(copying_replica);
    node.host_of(index).assign(std::move(assignment), {});
  }
  co_await node.router().settled();
  leave_free(node, 0);
  FetchMemory::Lease of_consumer;
  auto consuming = node.router().read(parts_from(0, 0), reserving(node, of_consumer));
  FetchMemory::Lease lease;
  const ReadOptions options{.replica = copying_replica, .reservation = &lease};
  auto copying = node.router().read(parts_from(0, 0), options);
  const auto copied = co_await std::move(copying);
  CHECK(bytes_in(copied) > filled_partitions * value_bytes);
  lease = {};

  const std::size_t limit = ReplicaManagerOptions().fetch_bytes;
  node.host().fetch_memory().set_unsent(limit, limit);
  auto behind_other_followers = node.router().read(parts_from(0, 0), options);
  co_await pause(node, Duration::from_ms(100));
  CHECK_FALSE(behind_other_followers.is_ready());
  leave_free(node, 0);
  const auto later = co_await std::move(behind_other_followers);
  CHECK((later.front().size() > value_bytes && !consuming.is_ready()));
}

TEST_CASE("a follower waits for what followers hold, but not for consumers") {
  run_after_restart(follow_while_consumers_wait);
}

io::Task<void> read_beside_a_hanging_disk(TestNode& node) {
  co_await node.start(filled_partitions, 1);
  (void)co_await node.append(one_record("recent"), Acks::all, filled_partitions - 1);
  disk_of(node).conditions().cold_ppm = 1'000'000;
  disk_of(node).conditions().read_max = Duration::from_seconds(10'000'000);
  leave_free(node, 4 << 20);
  std::vector<FetchMemory::Lease> leases(40);
  std::vector<io::Future<std::vector<ReadOutcome>>> hanging;
  for (FetchMemory::Lease& lease : leases)
    hanging.push_back(node.router().read(parts_from(0, 0), reserving(node, lease)));
  CHECK(reserved_bytes(node) >= 4 << 20);

  FetchMemory::Lease lease;
  const Instant began = node.reactor().now();
  auto from_tail = node.router().read(parts_from(filled_partitions - 1, 1), reserving(node, lease));
  const auto recent = co_await std::move(from_tail);
  CHECK(values_in(recent.front()) == std::vector<std::string>{"recent"});
  CHECK(node.reactor().now() - began < Duration::from_seconds(10));
  lease = {};

  // The expired reads are not counted, so no further ones may begin.
  co_await pause(node, Duration::from_seconds(10));
  CHECK(reserved_bytes(node) == 0);
  auto from_disk = node.router().read(parts_from(0, 0), reserving(node, lease, Duration::from_ms(500)));
  const auto nothing = co_await std::move(from_disk);
  CHECK((bytes_in(nothing) == 0 && nothing.front().error == ErrorCode::none));
}

TEST_CASE("reads of a disk that hangs neither keep the memory of other fetches nor pile up") {
  run_after_restart(read_beside_a_hanging_disk);
}

io::Task<void> abandon_fetches(TestNode& node) {
  co_await node.start(filled_partitions, 1);
  FetchMemory::Lease lease;
  (void)node.router().read(parts_from(0, 0), reserving(node, lease));
  CHECK(reserved_bytes(node) != 0);
  co_await pause(node, Duration::from_seconds(1));
  CHECK(reserved_bytes(node) == 0);
}

TEST_CASE("the reservation of an abandoned fetch lasts until its read has ended") {
  run_after_restart(abandon_fetches);
}

}  // namespace
}  // namespace highwater::engine
