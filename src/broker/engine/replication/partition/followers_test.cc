// What a leader does for the fetches of its followers.
#include <optional>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr NodeId follower = 2;

// The test node leads, in the epoch that it leads already.
void follow(TestNode& node, std::int32_t index, std::vector<NodeId> in_sync = {test_node_id, follower}) {
  Assignment assignment = test_assignment(test_partition(index));
  assignment.replicas = {test_node_id, follower};
  assignment.in_sync = std::move(in_sync);
  assignment.partition_epoch = 1;
  node.host_of(index).assign(std::move(assignment), {});
}

ReadOptions as_follower(TestNode& node, Duration wait) {
  ReadOptions options;
  options.replica = follower;
  options.deadline = node.reactor().now() + wait;
  return options;
}

std::vector<ReadPart> from(std::vector<Offset> offsets) {
  std::vector<ReadPart> parts;
  for (const Offset offset : offsets)
    parts.push_back(
        {.partition = test_partition(static_cast<std::int32_t>(parts.size())), .offset = offset, .max_bytes = 1 << 20});
  return parts;
}

Offset known_end(TestNode& node, std::int32_t index = 0) {
  const replica::Leader* leader = node.host_of(index).find(test_partition(index))->leader();
  REQUIRE(leader != nullptr);
  const replica::Follower* known = leader->find_follower(follower);
  return known == nullptr || !known->last_fetch().has_value() ? no_offset : known->end();
}

io::Future<std::vector<AppendOutcome>> begin_append(TestNode& node, std::string value) {
  std::vector<AppendPart> parts;
  parts.push_back({test_partition(), one_record(std::move(value))});
  AppendOptions options;
  options.deadline = node.reactor().now() + Duration::from_seconds(30);
  return node.router().append(std::move(parts), options);
}

io::Task<void> follow_an_append(TestNode& node) {
  co_await node.start(1, 0);
  follow(node, 0);
  const Instant before = node.reactor().now();
  auto parked = node.router().read(from({0}), as_follower(node, Duration::from_seconds(20)));
  auto append = begin_append(node, "a");
  auto copied = co_await std::move(parked);
  CHECK(copied.front().error == ErrorCode::none);
  CHECK(values_in(copied.front()) == std::vector<std::string>{"a"});
  CHECK(copied.front().high_watermark == 0);
  CHECK_FALSE(append.is_ready());
  auto next = node.router().read(from({1}), as_follower(node, Duration::from_seconds(1)));
  auto appended = co_await std::move(append);
  CHECK(appended.front().error == ErrorCode::none);
  CHECK(node.reactor().now() - before < Duration::from_ms(500));
  auto nothing = co_await std::move(next);
  CHECK(nothing.front().high_watermark == 1);
}

TEST_CASE("a waiting follower gets what is written at once, and what it has is acknowledged") {
  Rig rig;
  rig.run(follow_an_append);
}

io::Task<void> look_again(TestNode& node) {
  co_await node.start(1, 0);
  follow(node, 0, {test_node_id});
  ReadOptions patient = as_follower(node, Duration::from_seconds(1));
  patient.min_bytes = 1 << 20;
  auto old = node.router().read(from({0}), patient);
  auto appended = co_await node.append(one_record("a"));
  CHECK(appended.error == ErrorCode::none);
  auto newer = node.router().read(from({1}), as_follower(node, Duration()));
  auto nothing = co_await std::move(newer);
  CHECK(nothing.front().records.empty());
  CHECK(known_end(node) == 1);
  auto looked_at_again = co_await std::move(old);
  CHECK(values_in(looked_at_again.front()) == std::vector<std::string>{"a"});
  CHECK(known_end(node) == 1);
}

TEST_CASE("a fetch that waited says nothing new of its follower") {
  Rig rig;
  rig.run(look_again);
}

io::Task<void> wait_on_two_cores(TestNode& node) {
  co_await node.start(2, 0);
  REQUIRE(&node.host_of(0) != &node.host_of(1));
  for (std::int32_t index = 0; index < 2; ++index) {
    follow(node, index, {test_node_id});
    auto appended = co_await node.append(one_record("a"), Acks::all, index);
    CHECK(appended.error == ErrorCode::none);
  }
  ReadOptions patient = as_follower(node, Duration::from_seconds(1));
  patient.min_bytes = 1 << 20;
  auto waiting = node.router().read(from({0, 0}), patient);
  co_await pause(node, Duration::from_ms(500));
  for (std::int32_t index = 0; index < 2; ++index) CHECK(known_end(node, index) == 0);
  auto read = co_await std::move(waiting);
  for (const ReadOutcome& outcome : read) CHECK(values_in(outcome) == std::vector<std::string>{"a"});
}

TEST_CASE("a follower that waits on several cores is not credited with what it lacks") {
  Rig rig;
  rig.run(wait_on_two_cores, 2);
}

io::Task<void> fetch_after_restart(TestNode& node) {
  co_await node.start(1, 0);
  follow(node, 0);
  ReadOptions now = as_follower(node, Duration());
  now.replica_epoch = 9;
  const std::vector<ReadPart> beginning = from({0});
  auto later = co_await node.router().read(beginning, now);
  CHECK(later.front().error == ErrorCode::none);
  now.replica_epoch = 8;
  auto former = co_await node.router().read(beginning, now);
  CHECK(former.front().error == ErrorCode::not_leader_or_follower);
}

TEST_CASE("a broker's former life may not fetch any more") {
  Rig rig;
  rig.run(fetch_after_restart);
}

io::Task<void> delete_records(TestNode& node, DeleteQuery query, std::optional<DeleteResult>& answer) {
  std::vector<DeleteQuery> queries{query};
  auto answers = co_await node.router().delete_records(std::move(queries));
  answer = answers.front();
}

io::Task<void> delete_with_a_follower(TestNode& node) {
  co_await node.start(1, 0);
  node.host().set_brokers({{test_node_id, {1, true}}, {follower, {1, true}}});
  follow(node, 0, {test_node_id});
  for (const char* value : {"a", "b", "c"}) {
    auto appended = co_await node.append(one_record(value), Acks::leader);
    CHECK(appended.error == ErrorCode::none);
  }
  std::vector<ReadPart> parts = from({3});
  parts.front().log_start_offset = 0;
  auto copied = co_await node.router().read(parts, as_follower(node, Duration()));
  CHECK(copied.front().high_watermark == 3);
  auto parked = node.router().read(parts, as_follower(node, Duration::from_seconds(20)));
  std::optional<DeleteResult> answer;
  node.tasks.spawn(
      delete_records(node, {test_partition(), 2, node.reactor().now() + Duration::from_seconds(5)}, answer));
  auto told = co_await std::move(parked);
  CHECK(told.front().log_start_offset == 2);
  CHECK_FALSE(answer.has_value());
  parts.front().log_start_offset = 2;
  auto next = co_await node.router().read(parts, as_follower(node, Duration()));
  CHECK(next.front().error == ErrorCode::none);
  co_await pause(node, Duration::from_ms(50));
  REQUIRE(answer.has_value());
  CHECK(answer->error == ErrorCode::none);
  CHECK(answer->log_start == 2);
}

TEST_CASE("records are deleted when followers have deleted them, too") {
  Rig rig;
  rig.run(delete_with_a_follower);
}

io::Task<void> hold_back(TestNode& node) {
  co_await node.start(1, 0);
  follow(node, 0, {test_node_id});
  auto appended = co_await node.append(one_record("a"));
  CHECK(appended.error == ErrorCode::none);
  quota::ReplicationThrottle& throttle = node.host().leader_throttle();
  throttle.set_topic(test_partition().topic_id, {.all = true, .some = {}});
  throttle.set_rate(1);
  const std::vector<ReadPart> beginning = from({0});
  auto first = co_await node.router().read(beginning, as_follower(node, Duration()));
  CHECK(values_in(first.front()) == std::vector<std::string>{"a"});
  auto second = co_await node.router().read(beginning, as_follower(node, Duration::from_ms(500)));
  CHECK(second.front().error == ErrorCode::none);
  CHECK(second.front().size() == 0);
  throttle.set_rate(quota::ReplicationThrottle::unlimited);
  auto third = co_await node.router().read(beginning, as_follower(node, Duration()));
  CHECK(values_in(third.front()) == std::vector<std::string>{"a"});
}

TEST_CASE("a throttled follower that is not in sync gets no more than its rate") {
  Rig rig;
  rig.run(hold_back);
}

io::Task<void> catch_up_under_throttle(TestNode& node) {
  co_await node.start(1, 0);
  follow(node, 0, {test_node_id});
  quota::ReplicationThrottle& throttle = node.host().leader_throttle();
  throttle.set_topic(test_partition().topic_id, {.all = true, .some = {}});
  throttle.set_rate(1);
  // The second fetch asks for what was the end at the first, but the high watermark has moved on.
  for (Offset offset = 0; offset < 2; ++offset) {
    auto appended = co_await node.append(one_record("a"));
    CHECK(appended.error == ErrorCode::none);
    const std::vector<ReadPart> parts = from({offset});
    auto fetched = co_await node.router().read(parts, as_follower(node, Duration()));
    CHECK(values_in(fetched.front()) == std::vector<std::string>{"a"});
  }
}

TEST_CASE("a follower that has caught up is not throttled, because writes wait for it") {
  Rig rig;
  rig.run(catch_up_under_throttle);
}

io::Task<void> read_elsewhere(TestNode& node) {
  co_await node.start(1, 0);
  node.host().set_brokers({{test_node_id, {1, true, "a"}}, {follower, {1, true, "b"}}});
  follow(node, 0);
  const std::vector<ReadPart> beginning = from({0});
  auto fetched = co_await node.router().read(beginning, as_follower(node, Duration()));
  CHECK(fetched.front().error == ErrorCode::none);
  ReadOptions consumer;
  consumer.deadline = node.reactor().now() + Duration::from_seconds(5);
  consumer.may_read_from_follower = true;
  consumer.rack = "b";
  auto sent = co_await node.router().read(beginning, consumer);
  CHECK(sent.front().preferred_replica == follower);
  CHECK(sent.front().error == ErrorCode::none);

  // The other way round: this node follows, and serves what it knows to be committed.
  Assignment assignment = test_assignment(test_partition());
  assignment.leader = follower;
  assignment.leader_epoch = 1;
  assignment.replicas = assignment.in_sync = {test_node_id, follower};
  node.host().assign(std::move(assignment), {});
  consumer.deadline = node.reactor().now();
  auto served = co_await node.router().read(beginning, consumer);
  CHECK(served.front().error == ErrorCode::none);
  CHECK(served.front().preferred_replica == no_node);
  consumer.may_read_from_follower = false;
  auto refused = co_await node.router().read(beginning, consumer);
  CHECK(refused.front().error == ErrorCode::not_leader_or_follower);
}

TEST_CASE("a consumer is sent to the follower in its rack, which serves it") {
  Rig rig;
  rig.run(read_elsewhere);
}

}  // namespace
}  // namespace highwater::engine
