// Appends to a topic with schema validation, while the registry takes its time.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/schema_validator.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

// Ids below 10 are registered.
struct DelayedRegistry final : SchemaRegistry {
  io::Task<Result<schema::Registration>> look_up(io::Reactor& reactor, schema::Policy /*policy*/,
                                                 records::SchemaUse use) override {
    co_await reactor.sleep_until(reactor.now() + delay);
    co_return use.id.low < 10 ? schema::Registration::registered : schema::Registration::unregistered;
  }
  Duration delay = Duration::from_ms(20);
};

std::string value_with(char id) { return {'\0', '\0', '\0', '\0', id}; }

io::Future<std::vector<AppendOutcome>> send_batch(TestNode& node, Slice records, std::int32_t index = 0) {
  std::vector<AppendPart> parts;
  parts.push_back({test_partition(index), std::move(records)});
  return node.router().append(std::move(parts), {});
}

io::Task<void> start_validating(TestNode& node, DelayedRegistry& registry) {
  node.host().schemas().connect(registry, {});
  node.host().schemas().set_policy(test_partition().topic_id,
                                   schema::Policy{.topic = "topic", .value = schema::Strategy::topic_name});
  co_await node.start(2, 0);
}

io::Task<void> append_behind_lookup(TestNode& node) {
  DelayedRegistry registry;
  co_await start_validating(node, registry);
  const AppendOutcome known = co_await node.append(one_record(value_with(1)));
  CHECK(known.error == ErrorCode::none);
  auto waiting = send_batch(node, one_record(value_with(2)));
  auto bad = send_batch(node, test_batch({value_with(1), value_with(11), value_with(12)}));
  auto behind = send_batch(node, one_record(value_with(1)));
  const auto first = co_await std::move(waiting);
  const auto second = co_await std::move(bad);
  const auto third = co_await std::move(behind);
  CHECK(first[0].base_offset == 1);
  CHECK(second[0].error == ErrorCode::invalid_record);
  CHECK(second[0].record_errors.size() == 2);
  CHECK(third[0].base_offset == 2);
  CHECK(node.host().schemas().counters().rejected_records == 2);
  co_await node.stop();
}

io::Task<void> append_during_outage(TestNode& node) {
  DelayedRegistry registry;
  co_await start_validating(node, registry);
  const AppendOutcome known = co_await node.append(one_record(value_with(1)));
  CHECK(known.error == ErrorCode::none);
  registry.delay = Duration::from_seconds(5);
  const Instant start = node.reactor().now();
  auto head = send_batch(node, idempotent_batch(value_with(2), 0));
  std::vector<io::Future<std::vector<AppendOutcome>>> rest;
  for (std::int32_t i = 1; i < 100; ++i) rest.push_back(send_batch(node, idempotent_batch(value_with(1), i)));
  const AppendOutcome beside = co_await node.append(one_record(value_with(1)), Acks::all, 1);
  CHECK(beside.error == ErrorCode::none);
  CHECK(node.reactor().now() - start < Duration::from_ms(100));
  rest.push_back(std::move(head));
  for (auto& sent : rest) {
    const auto outcomes = co_await std::move(sent);
    CHECK(outcomes[0].error == ErrorCode::not_enough_replicas);
  }
  CHECK(node.reactor().now() - start < Duration::from_ms(300));
  co_await node.reactor().sleep_until(start + registry.delay * 2);
  const AppendOutcome again = co_await node.append(idempotent_batch(value_with(2), 0));
  const AppendOutcome next = co_await node.append(idempotent_batch(value_with(1), 1));
  CHECK(again.base_offset == 1);
  CHECK(next.base_offset == 2);
  co_await node.stop();
}

io::Task<void> stop_during_lookup(TestNode& node) {
  DelayedRegistry registry;
  registry.delay = Duration::from_seconds(3600);
  co_await start_validating(node, registry);
  auto waiting = send_batch(node, one_record(value_with(1)));
  co_await node.reactor().sleep_until(node.reactor().now() + Duration::from_ms(1));
  co_await node.stop();
  const auto outcomes = co_await std::move(waiting);
  CHECK(outcomes[0].error == ErrorCode::not_leader_or_follower);
}

}  // namespace

TEST_CASE("appends keep their order behind a batch that waits for a schema lookup") {
  Rig rig(1);
  rig.run(append_behind_lookup);
}

TEST_CASE("a hanging registry delays one partition once, and reorders no idempotent producer") {
  Rig rig(1);
  rig.run(append_during_outage);
}

TEST_CASE("a broker stops while a batch waits for a schema lookup") {
  Rig rig(1);
  rig.run(stop_during_lookup);
}

}  // namespace highwater::engine
