#include "broker/machines/group/limits.h"
#include "broker/machines/group/streams_group.h"
#include "broker/machines/group/streams_reconcile.h"
#include "broker/machines/group/test_streams.h"
#include "common/protocol/messages/streams_group_metadata_key.h"
#include "common/protocol/messages/streams_group_metadata_value.h"

namespace highwater::group::test {

// A new coordinator may plan another step for the same assignment epoch.
TEST_CASE("a second revocation does not take a member beyond the assignment epoch") {
  const StreamsGroup group("g");
  const StreamsTasks kept{{{TaskRole::active, "0", 0}, 1}};
  StreamsMember member;
  member.current =
      StreamsMember::Current{group.epochs().assignment, 0, StreamsMember::State::unrevoked_tasks, kept, {}};
  const StreamsMember::Current next = next_tasks(group, member, {}, kept);
  CHECK(next.revoking == kept);
  CHECK(next.epoch == group.epochs().assignment);
}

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

TEST_CASE("the offsets of a consumer or streams group are kept for the retention after its last member has gone") {
  constexpr Duration day = Duration::from_seconds(86'400);
  Coordinator node(without_delays());
  create_counting_topics(node, 1);
  REQUIRE(commit_input(node, "", -1, 0) == ErrorCode::none);
  node.pass(day * 6);
  StreamsClient a{"a"};
  SUBCASE("a consumer leaves") {
    node.beat(test::joining("m1", {"in"}));
    node.beat({.member = "m1", .epoch = -1});
  }
  SUBCASE("a consumer times out") { node.beat(test::joining("m1", {"in"})); }
  SUBCASE("a streams member leaves") {
    a.beat(node);
    a.epoch = -1;
    a.beat(node);
  }
  SUBCASE("a streams member times out") { a.beat(node); }
  node.pass(Duration::from_seconds(100));
  const std::int64_t emptied_ms = node.now.wall.ms;
  node.pass(day);
  const auto successor = node.reloaded(emptied_ms);
  for (Coordinator* one : {&node, successor.get()}) {
    one->pass(day * 5);
    CHECK(one->machine.offsets().count("g") == 1);
    one->pass(day + Duration::from_seconds(601));
    CHECK(one->machine.offsets().count("g") == 0);
  }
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
  CHECK(node.written_types() == std::vector{-22, -21, -19, 17, 20, -20, -17, -23, 2});
  CHECK(node.reloaded()->machine.offsets().count("g") == 1);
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

TEST_CASE("a streams task that only changes its role stays with its member") {
  GroupSettings settings = without_delays();
  settings.streams.standby_replicas = 1;
  Coordinator node(settings);
  create_counting_topics(node, 2);
  StreamsClient a{"a"}, b{"b"};
  const StreamsTask active{TaskRole::active, "1", 1}, standby = active.as(TaskRole::standby);
  for (StreamsClient* client : {&a, &b, &a}) client->beat(node);
  CHECK(role_in(a.tasks, active) == TaskRole::standby);
  b.beat(node);
  CHECK_FALSE(b.tasks.contains(active));  // a has not confirmed that it stopped
  settle(node, {&a, &b});
  REQUIRE(b.tasks.contains(active));

  b.epoch = -1;
  b.beat(node);
  REQUIRE(a.tasks.contains(standby));
  SUBCASE("at once") {}
  SUBCASE("after a lost response") { REQUIRE(a.error(node) == ErrorCode::none); }
  a.beat(node);
  CHECK(a.count(TaskRole::active) == 4);
  CHECK(a.count(TaskRole::standby) == 0);
  CHECK(streams_state(node) == "Stable");
}

TEST_CASE("a streams group shows the offsets that its members report, and does not store them") {
  Coordinator node(without_delays());
  create_counting_topics(node, 2);
  StreamsClient a = reporting_client("a");
  a.offsets = {{{TaskRole::active, "1", 0}, 7}, {{TaskRole::active, "gone", 9}, 1}};
  const auto response = a.beat(node).response;
  CHECK(response.acceptable_recovery_lag == 10'000);
  CHECK(response.task_offset_interval_ms == 60'000);
  node.written();

  StreamsBeat request = a.request();
  request.task_offsets.reset();
  request.task_end_offsets->push_back({"1", 0, 9});
  REQUIRE(StreamsClient::send(node, request, 1).response.error_code == 0);
  request.task_end_offsets->assign(2, {"1", 1, 5});
  CHECK(ErrorCode{StreamsClient::send(node, request, 1).response.error_code} == ErrorCode::invalid_request);
  request.task_end_offsets->assign(1, {std::string(subtopology_id_bytes_max + 1, 'x'), 1, 5});
  CHECK(ErrorCode{StreamsClient::send(node, request, 1).response.error_code} == ErrorCode::invalid_request);
  CHECK(node.written().empty());
  const auto group = node.machine.describe_streams_group("g");
  CHECK(group.assignor_name->view() == "sticky");
  REQUIRE(group.members.at(0).task_offsets.size() == 2);
  CHECK(group.members[0].task_offsets[0].offset == 7);
  CHECK(group.members[0].task_end_offsets.at(0).offset == 9);

  for (std::int32_t partition = 0; partition < 2000; ++partition) a.offsets[{TaskRole::active, "0", partition}] = 1;
  a.beat(node);
  CHECK(node.machine.describe_streams_group("g").members[0].task_offsets.size() == 3 + unknown_task_offsets_max);
}

TEST_CASE("rack tags start a rebalance, and members that can understand it learn which they lack") {
  GroupSettings settings = without_delays();
  Coordinator node(settings);
  create_counting_topics(node, 2);
  StreamsClient old{"old"}, a = reporting_client("a"), b = reporting_client("b");
  a.tags = {{"zone", "1"}};
  b.tags = {{"zone", "2"}, {"rack", "1"}};
  settle(node, {&old, &a, &b});
  const std::int32_t before = streams_epoch(node);
  settings.streams.rack_tags = {"zone", "rack"};
  node.machine.configure(settings);
  CHECK(status_codes(old.beat(node)).empty());
  CHECK(status_codes(b.beat(node)).empty());
  const auto answer = a.beat(node);
  REQUIRE(status_codes(answer) == std::vector{StreamsStatus::missing_client_tags});
  CHECK(answer.response.status->at(0).status_detail.view().contains("[rack]"));
  CHECK(streams_epoch(node) == before + 1);
}

TEST_CASE("a streams group carries over the epochs of Kafka's topology descriptions, and adds none") {
  std::vector<StateRecord> records;  // a decoded value borrows its texts from them
  const auto last_value = [&records](Coordinator& node) {
    messages::StreamsGroupMetadataValue value;
    records = node.written();
    for (const StateRecord& record : records)
      if (record_type(record.key) == StreamsGroup::epoch_record) REQUIRE(decode_value(*record.value, value));
    REQUIRE(value.epoch == streams_epoch(node));
    return value;
  };
  Coordinator node(without_delays());
  create_counting_topics(node, 1);
  StreamsClient{"a"}.beat(node);
  auto value = last_value(node);
  CHECK(value.stored_description_topology_epoch == -1);
  CHECK(value.failed_description_topology_epoch == -1);
  CHECK(value.last_assignment_configs->size() == 1);
  value.stored_description_topology_epoch = -2;
  value.failed_description_topology_epoch = 4;
  node.log.push_back(group_record(messages::StreamsGroupMetadataKey{"g"}, value));
  const auto next = node.reloaded();
  StreamsClient{"b"}.beat(*next);
  next->pass_ms(45'000);
  value = last_value(*next);
  CHECK(value.stored_description_topology_epoch == -2);
  CHECK(value.failed_description_topology_epoch == 4);
}

TEST_CASE("an endpoint lists only the partitions that a source topic has") {
  Coordinator node(without_delays());
  create_counting_topics(node, 3);
  node.set_topic("small", 1);
  StreamsClient a{"a"};
  a.topology.subtopologies[0].source_topics = {"in", "small"};
  const auto partitions = a.beat(node).response.partitions_by_user_endpoint->at(0).active_partitions;
  CHECK(partitions.at(0).partitions == std::vector{0, 1, 2});
  CHECK(partitions.at(1).partitions == std::vector{0});
}

}  // namespace highwater::group::test
