#include <set>

#include "broker/machines/group/limits.h"
#include "broker/machines/group/streams_assignor.h"
#include "broker/machines/group/test_consumers.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"

namespace highwater::group {
namespace {

using test::Coordinator;
using StreamsBeat = messages::StreamsGroupHeartbeatRequest;

// in -> subtopology 0 -> by-word -> subtopology 1, which has a store.
StreamsBeat::Topology counting_topology() {
  StreamsBeat::Topology topology{0, std::vector<StreamsBeat::Subtopology>(2)};
  topology.subtopologies[0].subtopology_id = "0";
  topology.subtopologies[0].source_topics = {"in"};
  topology.subtopologies[0].repartition_sink_topics = {"by-word"};
  topology.subtopologies[1].subtopology_id = "1";
  topology.subtopologies[1].repartition_source_topics = {{"by-word", 0, 0, {}}};
  topology.subtopologies[1].state_changelog_topics = {{"counts", 0, 2, {{"cleanup.policy", "compact"}}}};
  return topology;
}

GroupSettings without_delays() {
  GroupSettings settings;
  settings.streams.initial_delay = {};
  settings.streams.times.defaults.assignment_interval = {};
  return settings;
}

void create_counting_topics(Coordinator& node, std::int32_t partitions) {
  for (const char* name : {"in", "by-word", "counts"}) node.set_topic(name, partitions);
}

// A client that adopts each assignment at once, and reports it with its next heartbeat.
struct StreamsClient {
  std::string id;
  std::string process = id;
  StreamsBeat::Topology topology = counting_topology();
  std::int32_t epoch = 0;
  StreamsTasks tasks = {};

  StreamsBeat request() const {
    StreamsBeat what;
    what.group_id = "g";
    what.member_id = id;
    what.member_epoch = epoch;
    what.endpoint_information_epoch = -1;
    list_tasks(tasks, what.active_tasks.emplace(), what.standby_tasks.emplace(), what.warmup_tasks.emplace());
    if (epoch != 0) return what;
    what.rebalance_timeout_ms = 10'000;
    what.process_id = process;
    what.user_endpoint = {process, 80};
    what.topology = topology;
    return what;
  }
  static StreamsHeartbeatAnswer send(Coordinator& node, const StreamsBeat& what) {
    return node.ask<StreamsHeartbeatAnswer>(&GroupMachine::on_streams_heartbeat, what, 0);
  }
  StreamsHeartbeatAnswer beat(Coordinator& node) {
    StreamsHeartbeatAnswer answer = send(node, request());
    const auto& response = answer.response;
    REQUIRE(response.error_code == 0);
    epoch = response.member_epoch;
    if (response.active_tasks)
      tasks = tasks_of(*response.active_tasks, *response.standby_tasks, *response.warmup_tasks);
    return answer;
  }
};

std::vector<StreamsStatus> status_codes(const StreamsHeartbeatAnswer& answer) {
  std::vector<StreamsStatus> codes;
  for (const auto& status : *answer.response.status) codes.push_back(StreamsStatus{status.status_code});
  return codes;
}

std::string streams_state(const Coordinator& node) {
  return node.machine.describe_streams_group("g").group_state.str();
}

ErrorCode commit_input(Coordinator& node, std::string_view member, std::int32_t epoch, std::int32_t partition) {
  messages::OffsetCommitRequest request;
  request.group_id = "g";
  request.member_id = member;
  request.generation_id_or_member_epoch = epoch;
  request.topics.emplace_back().name = "in";
  request.topics[0].partitions.emplace_back().partition_index = partition;
  const auto response = node.ask<messages::OffsetCommitResponse>(&GroupMachine::on_offset_commit, request, 9);
  return ErrorCode{response.topics.at(0).partitions.at(0).error_code};
}

void check_exclusive(const std::vector<StreamsClient>& clients) {
  std::set<StreamsTask> active;
  std::set<std::pair<std::string, StreamsTask>> in_process;
  bool is_exclusive = true;
  for (const StreamsClient& client : clients)
    for (const auto& [task, unused] : client.tasks) {
      if (task.role == TaskRole::active && !active.insert(task).second) is_exclusive = false;
      if (!in_process.emplace(client.process, task.as(TaskRole::active)).second) is_exclusive = false;
    }
  CHECK(is_exclusive);
}

}  // namespace

TEST_CASE("a streams group reports what its topics lack, and starts when they fit") {
  Coordinator node(without_delays());
  node.set_topic("other", 1);
  StreamsClient a{"a"};
  CHECK(status_codes(a.beat(node)) == std::vector{StreamsStatus::missing_source_topics});
  CHECK(streams_state(node) == "NotReady");
  node.set_topic("in", 3);
  const auto answer = a.beat(node);
  CHECK(status_codes(answer) == std::vector{StreamsStatus::missing_internal_topics});
  REQUIRE(answer.missing_topics.size() == 2);
  CHECK(answer.missing_topics[0].replication_factor == -1);
  CHECK(answer.missing_topics[1].num_partitions == 3);
  CHECK(answer.missing_topics[1].replication_factor == 2);
  CHECK(answer.missing_topics[1].configs.at(0).name == "cleanup.policy");
  node.set_topic("by-word", 2);
  CHECK(status_codes(a.beat(node)) == std::vector{StreamsStatus::incorrectly_partitioned_topics});
  create_counting_topics(node, 3);
  const auto ready = a.beat(node);
  CHECK(status_codes(ready).empty());
  CHECK(a.tasks.size() == 6);
  CHECK(ready.response.partitions_by_user_endpoint->at(0).active_partitions.size() == 2);
  CHECK(streams_state(node) == "Stable");
  node.written();
  CHECK_FALSE(a.beat(node).response.active_tasks.has_value());
  CHECK(node.written().empty());
  const auto next = node.reloaded();
  a.beat(*next);
  CHECK(next->written().empty());
  CHECK(next->machine.describe_streams_group("g") == node.machine.describe_streams_group("g"));
}

TEST_CASE("a repartition topic follows the source that it is copartitioned with") {
  Coordinator node(without_delays());
  node.set_topic("in", 3);
  node.set_topic("table", 5);
  StreamsClient a{"a"};
  a.topology.subtopologies[1].source_topics = {"table"};
  a.topology.subtopologies[1].copartition_groups = {{{0}, {}, {0}}};
  CHECK(a.beat(node).missing_topics.at(0).num_partitions == 5);
}

TEST_CASE("the first assignment of a streams group waits for more members") {
  Coordinator node;
  create_counting_topics(node, 2);
  StreamsClient a{"a"}, b{"b"};
  CHECK(status_codes(a.beat(node)) == std::vector{StreamsStatus::assignment_delayed});
  b.beat(node);
  CHECK(streams_state(node) == "Assigning");
  node.pass_ms(3000);
  a.beat(node);
  b.beat(node);
  CHECK(a.tasks.size() == 2);
  CHECK(b.tasks.size() == 2);
}

TEST_CASE("an invalid topology or task list is refused and changes nothing") {
  Coordinator node(without_delays());
  create_counting_topics(node, 20);
  const auto refusal = [&](auto spoil) {
    StreamsBeat request = StreamsClient{"b"}.request();
    spoil(request.topology->subtopologies);
    return ErrorCode{StreamsClient::send(node, request).response.error_code};
  };
  constexpr ErrorCode invalid = ErrorCode::streams_invalid_topology;
  CHECK(refusal([](auto& all) { all[1].subtopology_id = "0"; }) == invalid);
  CHECK(refusal([](auto& all) { all[1].subtopology_id = std::string(subtopology_id_bytes_max + 1, 'x'); }) == invalid);
  CHECK(refusal([](auto& all) { all[0].copartition_groups = {{{1}, {}, {}}}; }) == invalid);
  CHECK(refusal([](auto& all) { all[0].repartition_sink_topics.clear(); }) == invalid);
  CHECK(refusal([](auto& all) { all[0].source_topics.clear(); }) == invalid);
  CHECK(refusal([](auto& all) { all[1].state_changelog_topics[0].partitions = 3; }) == invalid);
  CHECK(refusal([](auto& all) { all[1].repartition_source_topics[0].partitions = -3; }) == invalid);
  CHECK(refusal([](auto& all) { all[0].source_topic_regex = {"a.*"}; }) == ErrorCode::invalid_request);
  CHECK(refusal([](auto& all) {
          all.resize(streams_tasks_max / 20 + 1, StreamsBeat::Subtopology(all[0]));
          for (std::size_t i = 0; i < all.size(); ++i) all[i].subtopology_id = std::to_string(i);
        }) == invalid);
  CHECK(node.written().empty());
  CHECK(node.machine.groups().empty());

  StreamsClient a{"a"};
  a.beat(node);
  node.written();
  CHECK(refusal([](auto& all) { all[1].state_changelog_topics.clear(); }) == ErrorCode::invalid_request);
  a.tasks[{TaskRole::active, "0", 20}] = 0;
  CHECK(ErrorCode{StreamsClient::send(node, a.request()).response.error_code} == ErrorCode::invalid_request);
  ++a.epoch;
  CHECK(ErrorCode{StreamsClient::send(node, a.request()).response.error_code} == ErrorCode::fenced_member_epoch);
  CHECK(node.written().empty());
}

TEST_CASE("a streams member may commit with an old epoch only for tasks that it had by then") {
  Coordinator node(without_delays());
  create_counting_topics(node, 2);
  StreamsClient a{"a"}, b{"b"};
  a.beat(node);
  const std::int32_t old_epoch = a.epoch;
  for (StreamsClient* client : {&b, &a, &a, &b}) client->beat(node);
  REQUIRE(streams_state(node) == "Stable");
  REQUIRE(a.tasks.contains({TaskRole::active, "0", 0}));
  CHECK(commit_input(node, "a", old_epoch, 0) == ErrorCode::none);
  CHECK(commit_input(node, "a", old_epoch, 1) == ErrorCode::stale_member_epoch);
  CHECK(commit_input(node, "b", old_epoch, 1) == ErrorCode::stale_member_epoch);
  CHECK(commit_input(node, "b", b.epoch + 1, 1) == ErrorCode::stale_member_epoch);
  CHECK(commit_input(node, "", -1, 1) == ErrorCode::unknown_member_id);
}

TEST_CASE("a streams member that does not revoke its tasks is removed") {
  Coordinator node(without_delays());
  create_counting_topics(node, 2);
  StreamsClient a{"a"}, b{"b"};
  for (StreamsClient* client : {&a, &b, &a, &b}) client->beat(node);
  CHECK(b.tasks.empty());
  node.pass_ms(10'000);
  b.beat(node);
  CHECK(b.tasks.size() == 4);
}

TEST_CASE("a shutdown request reaches all streams members and ends with the last of them") {
  Coordinator node(without_delays());
  create_counting_topics(node, 1);
  StreamsClient a{"a"}, b{"b"}, c{"c"};
  a.beat(node);
  b.beat(node);
  a.epoch = -1;
  StreamsBeat leaving = a.request();
  leaving.shutdown_application = true;
  StreamsClient::send(node, leaving);
  CHECK(status_codes(b.beat(node)) == std::vector{StreamsStatus::shutdown_application});
  node.pass_ms(45'000);
  CHECK(status_codes(c.beat(node)).empty());
}

TEST_CASE("empty classic and streams groups replace each other and keep the offsets") {
  Coordinator node(without_delays());
  create_counting_topics(node, 1);
  REQUIRE(commit_input(node, "", -1, 0) == ErrorCode::none);
  StreamsClient a{"a"};
  a.beat(node);
  CHECK(node.written_types() == std::vector{1, -2, 19, 23, 17, 21, 20, 22});
  CHECK(node.error(test::joining("c")) == ErrorCode::group_id_not_found);
  messages::JoinGroupRequest join;
  join.group_id = "g";
  join.session_timeout_ms = 10'000;
  join.protocol_type = "consumer";
  join.protocols.push_back({"stream", wire::Blob()});
  const auto join_classic = [&] {
    return ErrorCode{node.ask<messages::JoinGroupResponse>(&GroupMachine::on_join, join, 9).error_code};
  };
  CHECK(join_classic() == ErrorCode::inconsistent_group_protocol);
  a.epoch = -1;
  a.beat(node);
  CHECK(join_classic() == ErrorCode::member_id_required);
  CHECK(node.written_types() == std::vector{-22, -21, -19, 17, -20, -17, -23, 2});
  CHECK(node.reloaded()->machine.offsets().count("g") == 1);
}

TEST_CASE("streams tasks stay exclusive under joins, leaves and reloads, and end up balanced") {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    GroupSettings settings = without_delays();
    settings.streams.standby_replicas = 1;
    auto node = std::make_unique<Coordinator>(settings);
    create_counting_topics(*node, 4);
    std::vector<StreamsClient> clients;
    for (int step = 0; step < 80; ++step) {
      const std::uint64_t action = random.below(20);
      if (clients.size() < 2 || action < 2) {
        clients.push_back({std::to_string(step), std::to_string(random.below(3))});
        clients.back().beat(*node);
        continue;
      }
      const auto client = clients.begin() + random.between(0, std::ssize(clients) - 1);
      if (action == 2) {
        client->epoch = -1;
        client->beat(*node);
        clients.erase(client);
      } else if (action == 3) {
        node = node->reloaded();
        node->machine.configure(settings);
      } else {
        client->beat(*node);
      }
      check_exclusive(clients);
    }
    for (int round = 0; round < 5; ++round)
      for (StreamsClient& client : clients) client.beat(*node);
    check_exclusive(clients);
    CHECK(streams_state(*node) == "Stable");
    std::set<std::string> processes;
    std::size_t total = 0;
    for (const StreamsClient& client : clients) {
      processes.insert(client.process);
      total += client.tasks.size();
      const auto active = static_cast<std::size_t>(
          std::ranges::count_if(client.tasks, [](const auto& task) { return task.first.role == TaskRole::active; }));
      CHECK(active >= 8 / clients.size());
      CHECK(active <= (8 + clients.size() - 1) / clients.size());
    }
    CHECK(total == (processes.size() > 1 ? 12 : 8));
  }
}

TEST_CASE("a streams member whose response was lost gets its tasks again") {
  Coordinator node(without_delays());
  node.set_topic("in", 1);
  StreamsClient a{"a"};
  a.beat(node);
  create_counting_topics(node, 1);
  StreamsClient::send(node, a.request());
  a.beat(node);
  CHECK(a.tasks.size() == 2);
}

TEST_CASE("a streams member gets its tasks again if the lost response did not change its epoch") {
  Coordinator node(without_delays());
  create_counting_topics(node, 2);
  StreamsClient a{"a"}, b{"b"};
  a.beat(node);
  b.beat(node);
  for (StreamsClient* client : {&a, &b}) {  // a revokes two tasks, then b gets them
    REQUIRE(StreamsClient::send(node, client->request()).response.member_epoch == client->epoch);
    client->beat(node);
    REQUIRE(client->tasks.size() == 2);
    client->beat(node);
    CHECK_FALSE(client->beat(node).response.active_tasks.has_value());
  }
  CHECK(streams_state(node) == "Stable");
}

TEST_CASE("the tasks of a member that is gone move to their standbys, and no others move") {
  const std::vector<SubtopologyTasks> subtopologies{{"0", 3, true}};
  const auto before = assign_tasks(std::vector<TaskCandidate>{{"a"}, {"b"}, {"c"}}, subtopologies, 1);
  const auto after = assign_tasks(std::vector<TaskCandidate>{{"b", &before[1]}, {"c", &before[2]}}, subtopologies, 1);
  for (std::size_t i = 0; i < after.size(); ++i)
    for (const auto& [task, unused] : after[i]) {
      const StreamsTasks& had = before[i + 1];
      if (task.role == TaskRole::active) CHECK((had.contains(task) || had.contains(task.as(TaskRole::standby))));
      if (task.role == TaskRole::standby) CHECK_FALSE(had.contains(task.as(TaskRole::active)));
    }
}

}  // namespace highwater::group
