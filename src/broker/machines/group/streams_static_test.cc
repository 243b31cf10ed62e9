#include "broker/machines/group/test_streams.h"

namespace highwater::group::test {
namespace {

StreamsClient static_client(const std::string& id, const std::string& instance) {
  return {.id = id, .process = instance, .version = 1, .instance = instance};
}

void leave_with(Coordinator& node, StreamsClient& client, std::int32_t epoch) {
  client.epoch = epoch;
  REQUIRE(client.beat(node).response.member_epoch == epoch);
}

}  // namespace

TEST_CASE("a static streams member that restarts gets its tasks back without a rebalance") {
  GroupSettings settings = without_delays();
  settings.streams.size_max = 2;
  auto node = std::make_unique<Coordinator>(settings);
  create_counting_topics(*node, 2);
  StreamsClient a = static_client("a", "one"), b = static_client("b", "two");
  settle(*node, {&a, &b});
  const std::int32_t epoch = streams_epoch(*node);
  node->written();
  leave_with(*node, a, -2);
  CHECK(node->written_types() == std::vector{22});
  leave_with(*node, a, -2);
  SUBCASE("on the same coordinator") {}
  SUBCASE("on the next coordinator") {
    node = node->reloaded();
    node->machine.configure(settings);
  }
  CHECK_FALSE(b.beat(*node).response.active_tasks.has_value());
  CHECK(static_client("c", "three").error(*node) == ErrorCode::group_max_size_reached);
  CHECK(static_client("c", "two").error(*node) == ErrorCode::unreleased_instance_id);
  node->written();

  StreamsClient successor = static_client("a2", "one");
  CHECK(successor.beat(*node).response.partitions_by_user_endpoint->size() == 2);
  CHECK(node->written_types() == std::vector{-22, -21, -19, 19, 21, 22, 22});
  CHECK(successor.tasks == a.tasks);
  CHECK(successor.epoch == epoch);
  CHECK(streams_state(*node) == "Stable");
  CHECK(node->reloaded()->machine.describe_streams_group("g").members ==
        node->machine.describe_streams_group("g").members);
  CHECK(commit_input(*node, "a2", 0, 0) == ErrorCode::none);
  CHECK(commit_input(*node, "a2", 0, 1) == ErrorCode::stale_member_epoch);
  CHECK(commit_input(*node, "a", epoch, 0) == ErrorCode::unknown_member_id);
  for (const std::int32_t sent : {epoch, -1, -2}) {
    a.epoch = sent;
    CHECK(a.error(*node) == ErrorCode::fenced_instance_id);
  }
  CHECK(streams_epoch(*node) == epoch);
}

TEST_CASE("a static streams member that changes its process or tags starts a rebalance, a new endpoint does not") {
  Coordinator node(without_delays());
  create_counting_topics(node, 1);
  StreamsClient a = static_client("a", "one");
  const std::int32_t endpoints = a.beat(node).response.endpoint_information_epoch;
  const std::int32_t epoch = streams_epoch(node);
  leave_with(node, a, -2);
  StreamsBeat request = static_client("a2", "one").request();
  SUBCASE("process") { request.process_id = "other"; }
  SUBCASE("tags") { request.client_tags->push_back({"zone", "1"}); }
  SUBCASE("rack") { request.rack_id = "r"; }
  SUBCASE("endpoint") { request.user_endpoint.reset(); }
  const auto response = StreamsClient::send(node, request, 1).response;
  CHECK(response.active_tasks->size() == 2);
  CHECK(response.member_epoch == (request.user_endpoint ? epoch + 1 : epoch));
  CHECK(response.endpoint_information_epoch == (request.user_endpoint ? endpoints : endpoints + 1));
  CHECK(response.partitions_by_user_endpoint->empty() == !request.user_endpoint);
}

TEST_CASE("a static streams member loses its tasks when its session ends or it leaves for good") {
  Coordinator node(without_delays());
  create_counting_topics(node, 2);
  StreamsClient a = static_client("a", "one"), b{"b"};
  settle(node, {&a, &b});
  SUBCASE("for good") { leave_with(node, a, -1); }
  SUBCASE("session") {
    leave_with(node, a, -2);
    node.pass_ms(44'000);
    b.beat(node);
    CHECK(b.tasks.size() == 2);
    node.pass_ms(1'000);
  }
  b.beat(node);
  CHECK(b.tasks.size() == 4);
  for (const std::int32_t sent : {3, -1, -2}) {
    a.epoch = sent;
    CHECK(a.error(node) == ErrorCode::unknown_member_id);
  }
  CHECK(static_client("c", " ").error(node) == ErrorCode::invalid_request);
  b.epoch = -2;
  CHECK(b.error(node) == ErrorCode::invalid_request);
}

TEST_CASE("a static streams member that leaves while it revokes tasks releases them and keeps the others") {
  auto node = std::make_unique<Coordinator>(without_delays());
  create_counting_topics(*node, 2);
  StreamsClient a = static_client("a", "one"), b{"b"};
  for (StreamsClient* client : {&a, &b, &a}) client->beat(*node);
  leave_with(*node, a, -2);
  SUBCASE("on the same coordinator") {}
  SUBCASE("on the next coordinator") { node = node->reloaded(); }
  node->pass_ms(20'000);  // longer than its rebalance timeout
  b.beat(*node);
  CHECK(b.tasks.size() == 2);
  StreamsClient successor = static_client("a2", "one");
  successor.beat(*node);
  CHECK(successor.tasks == a.tasks);
  CHECK(streams_state(*node) == "Stable");
}

TEST_CASE("a static streams member may repeat its join, and frees its instance id when it takes another") {
  Coordinator node(without_delays());
  create_counting_topics(node, 2);
  StreamsClient a = static_client("a", "one");
  REQUIRE(a.error(node) == ErrorCode::none);
  a.beat(node);
  CHECK(a.tasks.size() == 4);
  a = static_client("a", "two");
  StreamsClient b = static_client("b", "one");
  settle(node, {&a, &b});
  leave_with(node, b, -2);
  a = static_client("a", "one");
  settle(node, {&a});
  CHECK(a.tasks.size() == 4);
  CHECK(static_client("c", "two").error(node) == ErrorCode::none);
}

TEST_CASE("a static streams member that comes back in another process gets no task that this process has") {
  GroupSettings settings = without_delays();
  settings.streams.standby_replicas = 1;
  Coordinator node(settings);
  create_counting_topics(node, 2);
  StreamsClient a = static_client("a", "one"), b = static_client("b", "two");
  settle(node, {&a, &b});
  leave_with(node, a, -2);
  settings.streams.times.defaults.assignment_interval = Duration::from_ms(1'000);
  node.machine.configure(settings);
  a = static_client("a2", "one");
  a.process = b.process;
  a.beat(node);
  check_exclusive({a, b});
}

TEST_CASE("a shutdown request ends when all static streams members have left") {
  Coordinator node(without_delays());
  create_counting_topics(node, 1);
  StreamsClient a = static_client("a", "one"), b = static_client("b", "two");
  settle(node, {&a, &b});
  a.epoch = -2;
  StreamsBeat leaving = a.request();
  leaving.shutdown_application = true;
  StreamsClient::send(node, leaving, 1);
  CHECK(status_codes(b.beat(node)) == std::vector{StreamsStatus::shutdown_application});
  leave_with(node, b, -2);
  CHECK(status_codes(static_client("a2", "one").beat(node)).empty());
}

}  // namespace highwater::group::test
