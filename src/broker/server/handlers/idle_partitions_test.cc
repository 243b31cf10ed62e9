// Incremental fetches do no work for idle partitions, and still report every change of them.
#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/replication/replica_manager/idle_reads.h"
#include "broker/engine/test_node/test_rig.h"
#include "broker/machines/replica/fetch_wait.h"
#include "broker/machines/replica/follower_update.h"
#include "broker/server/handlers/fetch_sessions.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/test_asking.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using engine::test_partition;
using engine::TestNode;
using messages::FetchRequest;
using messages::FetchResponse;

constexpr std::int32_t partition_count = 40;
constexpr NodeId follower_id = 2;
const Duration long_poll = Duration::from_seconds(5);

struct Told {
  std::int32_t index = 0;
  std::int16_t error = 0;
  Offset high_watermark = 0;
  Offset log_start = 0;
  std::size_t batches = 0;

  bool operator==(const Told&) const = default;
};
using Answers = std::vector<Told>;

// A consumer or follower of all partitions of the test node, with a session. Each batch has one record.
class SessionClient {
 public:
  SessionClient(TestNode& node, NodeId replica) : node_(node), replica_(replica) {
    metadata::MetadataDelta delta(image_);
    const Uuid topic = test_partition().topic_id;
    REQUIRE(delta.apply(asking::topic("topic", topic)).has_value());
    for (std::int32_t index = 0; index < partition_count; ++index) {
      REQUIRE(delta.apply(asking::partition(topic, index, engine::test_node_id)).has_value());
      moved_[index] = offsets_[index] = 0;
    }
    image_ = delta.finish({.offset = 1, .epoch = 1});
    settings_.fetch.max_bytes = 1 << 20;
    doors_.reactor = &node.reactor();
    doors_.settings = &settings_;
    doors_.partitions = &node.router();
    doors_.fetch_sessions = &sessions_;
  }

  // The first request opens the session, and the second finds the partitions idle.
  io::Task<void> open() {
    Answers told = co_await poll();
    CHECK(told.size() == partition_count);
    told = co_await poll();
    CHECK(told.empty());
  }
  io::Task<void> close() {
    epoch_ = -1;
    co_await poll();
  }

  io::Task<Answers> poll(Duration wait = {}) {
    const FetchRequest request = next_request(wait);
    RequestHeader header;
    header.version = 15;
    RequestContext context{{}, header, peer_, doors_, image_, node_.reactor().now()};
    const FetchResponse response = co_await fetch(request, context);
    REQUIRE(response.error_code == 0);
    session_id_ = response.session_id;
    Answers told;
    for (const auto& topic : response.responses)
      for (const auto& data : topic.partitions) told.push_back(take(data));
    co_return told;
  }

  void select_replicas_by_rack() { settings_.fetch.by_rack = true; }

  std::vector<std::int32_t> forgotten;
  std::int64_t known_watermark = replica::deferrable_watermark;
  std::int32_t min_bytes = 1;
  std::int32_t max_bytes = 1 << 20;

 private:
  FetchRequest next_request(Duration wait) {
    FetchRequest request;
    request.replica_state.replica_id = replica_;
    request.session_id = session_id_;
    request.session_epoch = epoch_++;
    request.max_wait_ms = static_cast<std::int32_t>(wait.ms());
    request.min_bytes = min_bytes;
    request.max_bytes = max_bytes;
    request.topics.emplace_back().topic_id = test_partition().topic_id;
    for (const auto& [index, offset] : std::exchange(moved_, {})) {
      FetchRequest::FetchPartition& asked = request.topics.back().partitions.emplace_back();
      asked.partition = index;
      asked.fetch_offset = offset;
      asked.high_watermark = known_watermark;
      asked.partition_max_bytes = 1 << 20;
    }
    request.forgotten_topics_data.emplace_back().topic_id = test_partition().topic_id;
    for (const std::int32_t index : std::exchange(forgotten, {}))
      request.forgotten_topics_data.back().partitions.push_back(index);
    return request;
  }

  Told take(const FetchResponse::PartitionData& data) {
    Told told{data.partition_index, data.error_code, data.high_watermark, data.log_start_offset};
    const Offset end = node_.host_of(told.index).find(test_partition(told.index)) == nullptr ? 0 : log_end(told.index);
    if (!data.records->empty()) {
      told.batches = static_cast<std::size_t>(end - offsets_[told.index]);
      moved_[told.index] = offsets_[told.index] = end;
    }
    return told;
  }
  Offset log_end(std::int32_t index) { return node_.host_of(index).find(test_partition(index))->store().end(); }

  TestNode& node_;
  NodeId replica_;
  metadata::ImageHandle image_ = std::make_shared<const metadata::MetadataImage>();
  configs::BrokerSettings settings_;
  FetchSessions sessions_{{}, Random(1)};
  Doors doors_;
  Peer peer_;
  std::int32_t session_id_ = 0;
  std::int32_t epoch_ = 0;
  std::map<std::int32_t, Offset> offsets_;
  std::map<std::int32_t, Offset> moved_;  // since the last request
};

void run_on_one_and_two_cores(engine::Script script) {
  for (const std::uint32_t cores : {1U, 2U}) {
    CAPTURE(cores);
    engine::Rig rig;
    rig.run(script, cores);
  }
}

std::uint64_t partitions_read(TestNode& node) {
  std::uint64_t sum = 0;
  for (engine::CoreIndex core = 0; core < node.cores().count(); ++core)
    sum += node.host(core).counters().partitions_read;
  return sum;
}

io::Task<void> append_later(TestNode& node, std::int32_t index, std::size_t bytes = 1) {
  co_await engine::pause(node, Duration::from_ms(100));
  auto appended = co_await node.append(engine::one_record(std::string(bytes, 'x')), engine::Acks::leader, index);
  CHECK(appended.error == ErrorCode::none);
}

io::Task<void> lead_a_follower(TestNode& node) {
  co_await node.start(partition_count, 0);
  for (std::int32_t index = 0; index < partition_count; ++index) {
    engine::Assignment assignment = engine::test_assignment(test_partition(index));
    assignment.replicas = assignment.in_sync = {engine::test_node_id, follower_id};
    assignment.partition_epoch = 1;
    node.host_of(index).assign(std::move(assignment), {});
  }
}

const replica::Leader& leader_of(TestNode& node, std::int32_t index) {
  return *node.host_of(index).find(test_partition(index))->leader();
}

io::Task<void> consume_one_of_many(TestNode& node) {
  co_await node.start(partition_count, 0);
  SessionClient client(node, no_node);
  co_await client.open();
  const std::uint64_t before = partitions_read(node);
  const Instant began = node.reactor().now();
  node.tasks.spawn(append_later(node, 7));
  Answers told = co_await client.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .high_watermark = 1, .batches = 1}});
  CHECK(node.reactor().now() - began < long_poll);
  co_await append_later(node, 9);
  told = co_await client.poll(long_poll);
  CHECK(told == Answers{{.index = 9, .high_watermark = 1, .batches = 1}});
  told = co_await client.poll(long_poll);
  CHECK(told.empty());
  CHECK(node.reactor().now() - began > long_poll);
  CHECK(partitions_read(node) - before < partition_count / 2);
  co_await client.close();
  co_await engine::pause(node, Duration::from_ms(100));
  for (engine::CoreIndex core = 0; core < node.cores().count(); ++core)
    CHECK(node.host(core).read_sessions().size() == 0);
}

std::uint64_t reads(TestNode& node, engine::CoreIndex core) { return node.host(core).counters().reads; }

io::Task<void> consume_from_one_core(TestNode& node) {
  co_await node.start(partition_count, 0);
  SessionClient client(node, no_node);
  co_await client.open();
  std::optional<engine::CoreIndex> previous;  // the core of the last response's partition
  for (const std::int32_t index : {7, 8, 8, 7}) {
    const engine::CoreIndex owner = &node.host_of(index) == &node.host(0) ? 0 : 1;
    const std::uint64_t on_owner = reads(node, owner);
    const std::uint64_t on_other = reads(node, 1 - owner);
    node.tasks.spawn(append_later(node, index));
    const Answers told = co_await client.poll(long_poll);
    REQUIRE(told.size() == 1);
    CHECK(told.front().index == index);
    CHECK(told.front().batches == 1);
    // The fetch first reads the partition whose offset it has advanced. The session's watch covers the others.
    CHECK(reads(node, owner) - on_owner == (previous == owner ? 2 : 1));
    CHECK(reads(node, 1 - owner) - on_other == (previous && previous != owner ? 1 : 0));
    previous = owner;
  }
}

TEST_CASE("a waiting fetch reads again only on the core that has records") {
  engine::Rig rig;
  rig.run(consume_from_one_core, 2);
}

TEST_CASE("a consumer's incremental fetch reads only the partitions that changed") {
  run_on_one_and_two_cores(consume_one_of_many);
}

io::Task<void> follow_one_of_many(TestNode& node) {
  co_await lead_a_follower(node);
  SessionClient client(node, follower_id);
  co_await client.open();
  const std::uint64_t before = partitions_read(node);
  node.tasks.spawn(append_later(node, 7));
  Answers told = co_await client.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .batches = 1}});
  told = co_await client.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .high_watermark = 1}});
  CHECK(partitions_read(node) - before < partition_count / 2);
}

TEST_CASE("a follower's incremental fetch reads only the partitions that changed") {
  run_on_one_and_two_cores(follow_one_of_many);
}

io::Task<void> append_replicated(TestNode& node, std::int32_t index, Duration pause = {}) {
  co_await engine::pause(node, pause);
  auto appended = co_await node.append(engine::one_record("x"), engine::Acks::all, index);
  CHECK(appended.error == ErrorCode::none);
}

// The follower has one record of partition 7, and its next fetch commits that.
io::Task<void> copy_one_record(TestNode& node, SessionClient& follower) {
  co_await follower.open();
  node.tasks.spawn(append_replicated(node, 7));
  const Answers told = co_await follower.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .batches = 1}});
}

io::Task<void> send_watermark_with_records(TestNode& node) {
  co_await lead_a_follower(node);
  SessionClient follower(node, follower_id);
  co_await copy_one_record(node, follower);
  node.tasks.spawn(append_replicated(node, 7, Duration::from_ms(10)));
  Instant began = node.reactor().now();
  Answers told = co_await follower.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .high_watermark = 1, .batches = 1}});
  CHECK(node.reactor().now() - began < replica::watermark_delay);

  began = node.reactor().now();
  told = co_await follower.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .high_watermark = 2}});
  CHECK(node.reactor().now() - began >= replica::watermark_delay);
  CHECK(node.reactor().now() - began < replica::watermark_delay * 2);
}

TEST_CASE("a follower gets a new high watermark with the next records, or alone after a short delay") {
  engine::Rig rig;
  rig.run(send_watermark_with_records, 1);
}

io::Task<void> send_watermark_to_rack(TestNode& node) {
  co_await lead_a_follower(node);
  SessionClient follower(node, follower_id);
  follower.select_replicas_by_rack();
  co_await copy_one_record(node, follower);
  const Instant began = node.reactor().now();
  const Answers told = co_await follower.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .high_watermark = 1}});
  CHECK(node.reactor().now() - began < replica::watermark_delay);
}

TEST_CASE("a follower that consumers may be sent to gets a new high watermark at once") {
  run_on_one_and_two_cores(send_watermark_to_rack);
}

io::Task<void> send_watermark_by_default(TestNode& node) {
  co_await lead_a_follower(node);
  SessionClient follower(node, follower_id);
  co_await copy_one_record(node, follower);
  follower.known_watermark = INT64_MAX;
  const Instant began = node.reactor().now();
  const Answers told = co_await follower.poll(long_poll);
  CHECK(told == Answers{{.index = 7, .high_watermark = 1}});
  CHECK(node.reactor().now() - began < replica::watermark_delay);
}

TEST_CASE("a follower that allows no delay, such as Apache's, gets a new high watermark at once") {
  run_on_one_and_two_cores(send_watermark_by_default);
}

// So that the leader's watermark moves only after the first follower's fetch is parked.
io::Task<void> acknowledge_later(TestNode& node, SessionClient& follower, Duration pause) {
  co_await engine::pause(node, pause);
  co_await follower.poll();
}

io::Task<void> send_watermark_to_parked_fetch(TestNode& node) {
  constexpr NodeId slow_id = 3;
  co_await lead_a_follower(node);
  for (std::int32_t index = 0; index < partition_count; ++index) {
    engine::Assignment assignment = engine::test_assignment(test_partition(index));
    assignment.replicas = assignment.in_sync = {engine::test_node_id, follower_id, slow_id};
    assignment.partition_epoch = 2;
    node.host_of(index).assign(std::move(assignment), {});
  }
  SessionClient fast(node, follower_id);
  SessionClient slow(node, slow_id);
  co_await fast.open();
  co_await slow.open();
  Offset end = 0;
  for (const Duration lag : {Duration::from_ms(10), Duration::from_ms(200)}) {
    node.tasks.spawn(append_replicated(node, 7));
    co_await fast.poll(long_poll);
    co_await slow.poll(long_poll);
    node.tasks.spawn(acknowledge_later(node, slow, lag));
    const Instant began = node.reactor().now();
    const Answers told = co_await fast.poll(long_poll);
    CHECK(told == Answers{{.index = 7, .high_watermark = ++end}});
    const Duration due = std::max(lag, replica::watermark_delay);
    CHECK(node.reactor().now() - began >= due);
    CHECK(node.reactor().now() - began < due + Duration::from_ms(20));
    co_await engine::pause(node, Duration::from_ms(20));
  }
}

TEST_CASE("the delay of a high watermark counts from the arrival of the follower's fetch") {
  engine::Rig rig;
  rig.run(send_watermark_to_parked_fetch, 1);
}

io::Task<void> append_after_a_long_pause(TestNode& node) {
  co_await lead_a_follower(node);
  SessionClient client(node, follower_id);
  co_await client.open();
  for (int i = 0; i < 7; ++i) co_await client.poll(long_poll);
  const Instant forgotten_at = node.reactor().now();
  client.forgotten = {3};
  co_await client.poll(long_poll);
  const Instant last_fetch = node.reactor().now();
  co_await client.poll();
  for (const std::int32_t index : {3, 7}) co_await append_later(node, index);
  CHECK(*leader_of(node, 3).find_follower(follower_id)->caught_up_at() < forgotten_at);
  CHECK(*leader_of(node, 7).find_follower(follower_id)->caught_up_at() >= last_fetch);
  const Answers told = co_await client.poll();
  CHECK(told == Answers{{.index = 7, .batches = 1}});
}

TEST_CASE("a follower counts as caught up in an idle partition until its last fetch, unless it forgot the partition") {
  run_on_one_and_two_cores(append_after_a_long_pause);
}

io::Task<void> drop_an_idle_follower(TestNode& node) {
  co_await lead_a_follower(node);
  SessionClient client(node, follower_id);
  co_await client.open();
  engine::Assignment assignment = engine::test_assignment(test_partition(5));
  assignment.replicas = {engine::test_node_id, follower_id};
  assignment.partition_epoch = 2;
  node.host_of(5).set_brokers({{follower_id, {.epoch = 1, .is_active = true}}});
  node.host_of(5).assign(std::move(assignment), {});
  CHECK_FALSE(leader_of(node, 5).in_sync().may_have(follower_id));
  co_await client.poll();
  CHECK(leader_of(node, 5).in_sync().may_have(follower_id));
}

TEST_CASE("a follower that left the ISR of an idle partition is proposed again by its next fetch") {
  run_on_one_and_two_cores(drop_an_idle_follower);
}

io::Task<void> change_idle_partitions(TestNode& node) {
  co_await node.start(partition_count, 0);
  SessionClient client(node, no_node);
  co_await client.open();
  co_await append_later(node, 1);
  for (int i = 0; i < 2; ++i) co_await client.poll();
  std::vector<engine::DeleteQuery> queries{{test_partition(1), 1}};
  auto deleted = co_await node.router().delete_records(std::move(queries));
  REQUIRE(deleted.front().error == ErrorCode::none);
  Answers told = co_await client.poll();
  CHECK(told == Answers{{.index = 1, .high_watermark = 1, .log_start = 1}});

  node.host_of(2).remove(test_partition(2));
  node.host_of(4).find(test_partition(4))->fail("a test");
  co_await node.host_of(2).settled();
  const Answers errors{{2, api::wire_code(ErrorCode::not_leader_or_follower), no_offset, no_offset},
                       {4, api::wire_code(ErrorCode::kafka_storage_error), no_offset, no_offset}};
  for (int i = 0; i < 2; ++i) {
    told = co_await client.poll(long_poll);
    CHECK(told == errors);
  }
}

TEST_CASE("a new log start and errors of idle partitions reach the session") {
  run_on_one_and_two_cores(change_idle_partitions);
}

io::Task<void> serve_in_turn(TestNode& node) {
  co_await node.start(partition_count, 0);
  SessionClient client(node, no_node);
  co_await client.open();
  client.max_bytes = 1;
  co_await append_later(node, 1);
  co_await client.poll();
  for (const std::int32_t index : {1, 8, 2}) co_await append_later(node, index);
  for (const std::int32_t expected : {2, 8, 1}) {
    const Answers told = co_await client.poll();
    REQUIRE_FALSE(told.empty());
    CHECK(told.front().index == expected);
    CHECK(told.front().batches == 1);
  }
}

TEST_CASE("partitions that were idle keep their place in the order of a session") {
  run_on_one_and_two_cores(serve_in_turn);
}

io::Task<void> append_to_three(TestNode& node) {
  for (const std::int32_t index : {1, 2, 3}) co_await append_later(node, index, 1000);
}

io::Task<void> wait_for_min_bytes(TestNode& node) {
  co_await node.start(partition_count, 0);
  SessionClient client(node, no_node);
  co_await client.open();
  client.min_bytes = 3000;
  const Instant began = node.reactor().now();
  node.tasks.spawn(append_to_three(node));
  const Answers told = co_await client.poll(long_poll);
  CHECK(told.size() == 3);
  CHECK(node.reactor().now() - began < long_poll);
}

TEST_CASE("the bytes of several idle partitions add up to min_bytes") { run_on_one_and_two_cores(wait_for_min_bytes); }

}  // namespace
}  // namespace highwater::server
