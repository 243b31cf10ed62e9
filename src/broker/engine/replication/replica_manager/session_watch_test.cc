// Fetch sessions whose partitions lie on many cores.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/engine/test_node/test_rig.h"
#include "broker/machines/replica/fetch_wait.h"

namespace highwater::engine {
namespace {

constexpr std::int32_t watched_partitions = 64;
constexpr Duration no_wait{};
constexpr Duration long_poll = Duration::from_ms(500);

// Uses a session as the fetch handler does: it names only the partitions that are not idle.
class SessionReader {
 public:
  explicit SessionReader(TestNode& node, NodeId replica = no_node) : node_(node), replica_(replica) {
    for (std::int32_t index = 0; index < watched_partitions; ++index) named_[index] = 0;
  }

  io::Future<std::vector<ReadOutcome>> send(Duration wait) {
    std::vector<ReadPart> parts;
    for (const auto& [index, offset] : named_) {
      ReadPart& part = parts.emplace_back();
      part.partition = test_partition(index);
      part.offset = offset;
      part.max_bytes = 1 << 20;
      part.rank = static_cast<std::uint64_t>(index);
    }
    ReadOptions options;
    options.deadline = node_.reactor().now() + wait;
    options.replica = replica_;
    return node_.router().read_in_session(session_, std::move(parts), options);
  }

  // Returns the partitions that had records.
  std::set<std::int32_t> take(const std::vector<ReadOutcome>& outcomes) {
    std::set<std::int32_t> with_records;
    for (const ReadOutcome& outcome : outcomes) {
      const std::int32_t index = outcome.part.partition.index;
      CHECK(outcome.error == ErrorCode::none);
      if (outcome.size() != 0) with_records.insert(index);
      named_[index] = outcome.readable_end;
      if (outcome.is_idle) named_.erase(index);
    }
    return with_records;
  }

  io::Task<std::set<std::int32_t>> fetch(Duration wait) {
    auto sent = send(wait);
    const auto outcomes = co_await std::move(sent);
    co_return take(outcomes);
  }

  io::Task<void> become_idle() {
    for (int round = 0; round < 3; ++round) (void)co_await fetch(no_wait);
    REQUIRE(named_.empty());
  }

 private:
  TestNode& node_;
  NodeId replica_;
  ReadSession session_;
  std::map<std::int32_t, Offset> named_;
};

std::uint64_t messages_of(TestNode& node) {
  std::uint64_t sum = 0;
  for (CoreIndex core = 0; core < node.cores().count(); ++core) sum += node.cores().messages_to(core);
  return sum;
}

// Without syncs, so that only requests cause messages.
configs::TopicSettings without_journal() {
  configs::TopicSettings settings;
  settings.durability = configs::Durability::page_cache;
  return settings;
}

void run_on_1_4_and_16_cores(Script script) {
  for (const std::uint32_t cores : {1U, 4U, 16U}) {
    CAPTURE(cores);
    Rig rig(cores, without_journal());
    rig.run(script, cores);
  }
}

io::Task<void> start_with_two_followers(TestNode& node) {
  co_await node.open_directories();
  for (std::int32_t index = 0; index < watched_partitions; ++index) {
    Assignment assignment = test_assignment(test_partition(index));
    assignment.replicas = {test_node_id, 2, 3};
    assignment.in_sync = {test_node_id, 2, 3};
    node.host_of(index).assign(std::move(assignment), without_journal());
  }
  co_await node.router().settled();
}

io::Task<void> count_messages_of_fetches(TestNode& node) {
  co_await node.start(watched_partitions, 0);
  SessionReader consumer(node);
  co_await consumer.become_idle();

  const std::uint64_t when_idle = messages_of(node);
  const Instant began = node.reactor().now();
  const auto nothing = co_await consumer.fetch(long_poll);
  CHECK(nothing.empty());
  CHECK(node.reactor().now() - began >= long_poll);
  CHECK(messages_of(node) == when_idle);

  for (std::int32_t index = 0; index < watched_partitions; ++index) {
    const std::uint64_t before = messages_of(node);
    const Instant sent_at = node.reactor().now();
    auto waiting = consumer.send(long_poll);
    co_await pause(node, Duration::from_ms(10));
    (void)co_await node.append(one_record("value"), Acks::all, index);
    const auto outcomes = co_await std::move(waiting);
    CHECK(consumer.take(outcomes) == std::set{index});
    CHECK(node.reactor().now() - sent_at < long_poll);
    // Two each for the previous partition's new offset, the append and the read, and one to end the wait.
    CHECK(messages_of(node) - before <= 7);
  }
}

TEST_CASE("a fetch sends messages only to the cores whose partitions change") {
  run_on_1_4_and_16_cores(count_messages_of_fetches);
}

io::Task<void> count_messages_of_wide_requests(TestNode& node) {
  co_await node.start(watched_partitions, 0);
  SessionReader consumer(node);
  co_await consumer.become_idle();
  std::set<const ReplicaManager*> others;
  std::vector<AppendPart> parts;
  for (std::int32_t index = 0; index < watched_partitions; ++index) {
    if (index % 3 == 0) (void)co_await node.append(one_record("earlier"), Acks::all, index);
    parts.push_back({test_partition(index), one_record("value")});
    others.insert(&node.host_of(index));
  }
  others.erase(&node.host());
  const std::size_t expected = others.empty() ? 0 : others.size() + 1;
  AppendOptions options;
  options.deadline = node.reactor().now() + Duration::from_seconds(30);

  const std::uint64_t before = messages_of(node);
  const auto outcomes = co_await node.router().append(std::move(parts), options);
  CHECK(messages_of(node) - before == expected);
  REQUIRE(outcomes.size() == watched_partitions);
  for (std::size_t i = 0; i < outcomes.size(); ++i) CHECK(outcomes[i].base_offset == (i % 3 == 0 ? 1 : 0));
  const auto found = co_await consumer.fetch(no_wait);
  CHECK(found.size() == watched_partitions);
  CHECK(messages_of(node) - before == 2 * expected);
}

TEST_CASE("a request to all cores costs one message to each, and one answer") {
  run_on_1_4_and_16_cores(count_messages_of_wide_requests);
}

io::Task<void> fetch_after_acknowledgements(TestNode& node) {
  co_await node.start(watched_partitions, 0);
  SessionReader consumer(node);
  for (int round = 0; round < 100; ++round) {
    std::set<std::int32_t> written;
    for (std::uint64_t left = node.reactor().random().below(5); left > 0; --left) {
      const auto index = static_cast<std::int32_t>(node.reactor().random().below(watched_partitions));
      (void)co_await node.append(one_record("value"), Acks::all, index);
      written.insert(index);
    }
    const auto found = co_await consumer.fetch(no_wait);
    REQUIRE(found == written);
  }
}

TEST_CASE("a fetch that does not wait finds every acknowledged write") {
  run_on_1_4_and_16_cores(fetch_after_acknowledgements);
}

io::Task<void> remove_a_watched_partition(TestNode& node) {
  co_await node.start(watched_partitions, 0);
  SessionReader consumer(node);
  co_await consumer.become_idle();
  const Instant began = node.reactor().now();
  auto waiting = consumer.send(long_poll);
  co_await pause(node, Duration::from_ms(10));
  node.host_of(5).remove(test_partition(5));
  const auto outcomes = co_await std::move(waiting);
  CHECK(node.reactor().now() - began < long_poll);
  REQUIRE(outcomes.size() == 1);
  CHECK(outcomes.front().part.partition == test_partition(5));
  CHECK(outcomes.front().error != ErrorCode::none);
}

TEST_CASE("the removal of an idle partition ends the wait") { run_on_1_4_and_16_cores(remove_a_watched_partition); }

std::int32_t partitions_with_silent(TestNode& node, NodeId follower) {
  std::int32_t count = 0;
  for (std::int32_t index = 0; index < watched_partitions; ++index)
    if (node.host_of(index).find(test_partition(index))->leader()->find_follower(follower)->is_silent()) ++count;
  return count;
}

io::Task<void> let_one_follower_freeze(TestNode& node) {
  co_await start_with_two_followers(node);
  SessionReader alive(node, 2);
  SessionReader frozen(node, 3);
  co_await alive.become_idle();
  co_await frozen.become_idle();
  for (int round = 0; round < 4; ++round) (void)co_await alive.fetch(long_poll);
  CHECK(partitions_with_silent(node, 2) == 0);
  CHECK(partitions_with_silent(node, 3) == watched_partitions);
}

TEST_CASE("a follower's fetches keep it alive on the cores that they do not visit, and a frozen one is noticed there") {
  run_on_1_4_and_16_cores(let_one_follower_freeze);
}

io::Task<void> wait_for_slower_follower(TestNode& node) {
  co_await start_with_two_followers(node);
  SessionReader quick(node, 2);
  SessionReader slow(node, 3);
  co_await quick.become_idle();
  co_await slow.become_idle();
  for (std::int32_t index = 0; index < watched_partitions; ++index)
    (void)co_await node.append(one_record("value"), Acks::leader, index);
  co_await quick.become_idle();

  const std::uint64_t before = messages_of(node);
  const Instant began = node.reactor().now();
  auto waiting = quick.send(long_poll);
  co_await pause(node, Duration::from_ms(10));
  CHECK(messages_of(node) == before);
  co_await slow.become_idle();
  const auto update = co_await std::move(waiting);
  CHECK(node.reactor().now() - began < long_poll);
  CHECK(std::ranges::count(update, 1, &ReadOutcome::high_watermark) == watched_partitions);
}

TEST_CASE("a follower that is ahead of the high watermark waits for it without a message") {
  run_on_1_4_and_16_cores(wait_for_slower_follower);
}

io::Task<void> replicate_one_record(TestNode& node) {
  co_await start_with_two_followers(node);
  SessionReader first(node, 2);
  SessionReader second(node, 3);
  SessionReader consumer(node);
  co_await first.become_idle();
  co_await second.become_idle();
  co_await consumer.become_idle();

  auto consuming = consumer.send(long_poll);
  const std::uint64_t before = messages_of(node);
  (void)co_await node.append(one_record("value"), Acks::leader, 9);
  co_await pause(node, Duration::from_ms(10));
  CHECK(messages_of(node) - before <= 2);  // the consumer cannot see the record yet

  const auto of_first = co_await first.fetch(long_poll);
  const auto of_second = co_await second.fetch(long_poll);
  CHECK(of_first == std::set{9});
  CHECK(of_second == std::set{9});
  const Instant began = node.reactor().now();
  auto confirming = first.send(long_poll);
  (void)co_await second.fetch(no_wait);
  const auto consumed = co_await std::move(consuming);
  CHECK(consumer.take(consumed) == std::set{9});
  CHECK(node.reactor().now() - began < replica::watermark_delay);

  const auto update = co_await std::move(confirming);
  CHECK(node.reactor().now() - began >= replica::watermark_delay);
  CHECK(node.reactor().now() - began < replica::watermark_delay * 2);
  CHECK(std::ranges::any_of(update, [](const ReadOutcome& one) { return one.high_watermark == 1; }));
}

TEST_CASE("a new high watermark ends a consumer's wait at once, and a follower's after the delay") {
  run_on_1_4_and_16_cores(replicate_one_record);
}

}  // namespace
}  // namespace highwater::engine
