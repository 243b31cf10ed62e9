// The way of members through a consumer group: join, get partitions, hand them on, leave.
#include <doctest/doctest.h>

#include "broker/machines/group/test_consumers.h"

namespace highwater::group {
namespace {

using test::Beat;
using test::Coordinator;
using test::joining;
using Types = std::vector<int>;

// Two members that share a topic of four partitions, both stable at epoch 3.
void share_one(Coordinator& group) {
  group.set_topic("one", 4);
  group.beat(joining("m1"));
  group.pass_ms(1000);
  group.beat(joining("m2"));
  group.beat({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0, 1, 2, 3})});
  group.beat({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0, 1})});
  group.beat({.member = "m2", .epoch = 3, .owned = Partitions()});
  group.beat({.member = "m2", .epoch = 3, .owned = group.partitions("one", {2, 3})});
  REQUIRE(group.state() == "Stable");
  group.written();
}

}  // namespace

TEST_CASE("the first member makes the group and gets every partition at once") {
  Coordinator group;
  group.set_topic("one", 3);
  const auto answer = group.beat(joining("m1"));
  CHECK(answer.error_code == 0);
  CHECK(*answer.member_id == "m1");
  CHECK(answer.member_epoch == 2);
  CHECK(answer.heartbeat_interval_ms == 5000);
  CHECK(Coordinator::assigned(answer) == group.partitions("one", {0, 1, 2}));
  CHECK(group.state() == "Stable");
  // The member, the group, what the member shall have, that the assignment is made, what the member has.
  CHECK(group.written_types() == Types{5, 3, 7, 6, 8});
  CHECK(group.journal.has("[GroupId g] Member m1 joins the consumer group using the consumer protocol."));
}

TEST_CASE("a clock that was ahead when the group was assigned holds no later assignment back") {
  Coordinator group;
  group.set_topic("one", 4);
  group.now.wall.ms += 864'000'000;
  group.beat(joining("m1"));
  group.now.wall.ms -= 864'000'000;
  group.pass_ms(1000);
  group.beat(joining("m2"));
  CHECK(group.describe().assignment_epoch == 3);
}

TEST_CASE("a subscription that the log would not take is refused alone") {
  Coordinator group;
  group.set_topic("one", 3);
  group.machine.ask_before_writing(
      [](const StateRecord& record) { return !record.value || record.value->size() < 500; });
  const std::vector<std::string> many = {std::string(249, 'a'), std::string(249, 'b')};
  CHECK(group.error(joining("m1", many)) == ErrorCode::unknown_server_error);
  CHECK(group.written().empty());
  CHECK(group.beat(joining("m1")).error_code == 0);
  group.written();
  CHECK(group.error({.member = "m1", .epoch = 2, .topics = many}) == ErrorCode::unknown_server_error);
  CHECK(group.written().empty());
}

TEST_CASE("a heartbeat that changes nothing writes nothing and repeats no assignment") {
  Coordinator group;
  group.set_topic("one", 3);
  group.beat(joining("m1"));
  group.written();
  const auto answer = group.beat({.member = "m1", .epoch = 2});
  CHECK(answer.error_code == 0);
  CHECK(answer.member_epoch == 2);
  CHECK_FALSE(answer.assignment.has_value());
  CHECK(group.written().empty());
}

TEST_CASE("a member that says everything hears its assignment again") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("m1"));
  Beat full = joining("m1");
  full.epoch = 2;
  full.owned = group.partitions("one", {0});
  CHECK(Coordinator::assigned(group.beat(full)) == group.partitions("one", {0, 1}));
}

TEST_CASE("partitions move only after their owner has said that it gave them up") {
  Coordinator group;
  group.set_topic("one", 4);
  group.beat(joining("m1"));
  group.pass_ms(1000);
  // The newcomer waits: all its partitions are in use.
  const auto second = group.beat(joining("m2"));
  CHECK(second.member_epoch == 3);
  CHECK(Coordinator::assigned(second).empty());
  CHECK(group.state() == "Reconciling");

  // The owner learns what to revoke, and stays in its epoch until it did.
  const auto told = group.beat({.member = "m1", .epoch = 2});
  CHECK(told.member_epoch == 2);
  CHECK(Coordinator::assigned(told) == group.partitions("one", {0, 1}));
  const auto still = group.beat({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0, 1, 2})});
  CHECK(still.member_epoch == 2);
  CHECK_FALSE(group.beat({.member = "m2", .epoch = 3}).assignment.has_value());

  CHECK(group.beat({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0, 1})}).member_epoch == 3);
  CHECK(Coordinator::assigned(group.beat({.member = "m2", .epoch = 3})) == group.partitions("one", {2, 3}));
  CHECK(group.state() == "Stable");
}

TEST_CASE("assignments have a second between them") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("m1"));
  group.beat(joining("m2"));
  CHECK(group.state() == "Assigning");
  CHECK(group.describe().group_epoch == 3);
  CHECK(group.describe().assignment_epoch == 2);
  group.pass_ms(999);
  group.beat({.member = "m1", .epoch = 2});
  CHECK(group.describe().assignment_epoch == 2);
  group.pass_ms(1);
  group.beat({.member = "m1", .epoch = 2});
  CHECK(group.describe().assignment_epoch == 3);
}

TEST_CASE("a member may repeat its last epoch when the answer was lost, but not more") {
  Coordinator group;
  share_one(group);
  // m1 went from 2 to 3 with partitions 0 and 1.
  CHECK(group.beat({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0})}).member_epoch == 3);
  CHECK(group.error({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0, 3})}) ==
        ErrorCode::fenced_member_epoch);
  CHECK(group.error({.member = "m1", .epoch = 2}) == ErrorCode::fenced_member_epoch);
  CHECK(group.error({.member = "m1", .epoch = 1, .owned = Partitions()}) == ErrorCode::fenced_member_epoch);
  const auto ahead = group.beat({.member = "m1", .epoch = 4});
  CHECK(ErrorCode{ahead.error_code} == ErrorCode::fenced_member_epoch);
  CHECK(*ahead.error_message ==
        "The consumer group member has a greater member epoch (4) than the one known by the group coordinator (3). The "
        "member must abandon all its partitions and rejoin.");
  CHECK(group.written().empty());
}

TEST_CASE("a fenced member that joins again keeps what it had") {
  Coordinator group;
  share_one(group);
  const auto again = group.beat(joining("m1"));
  CHECK(again.member_epoch == 3);
  CHECK(Coordinator::assigned(again) == group.partitions("one", {0, 1}));
}

TEST_CASE("members and groups that nobody knows") {
  Coordinator group;
  group.set_topic("one", 1);
  const auto no_group = group.beat({.member = "m1", .epoch = 5});
  CHECK(ErrorCode{no_group.error_code} == ErrorCode::group_id_not_found);
  CHECK(*no_group.error_message == "Consumer group g not found.");
  CHECK(group.error({.member = "m1", .epoch = left_epoch}) == ErrorCode::group_id_not_found);
  group.beat(joining("m1"));
  const auto no_member = group.beat({.member = "m2", .epoch = 5});
  CHECK(ErrorCode{no_member.error_code} == ErrorCode::unknown_member_id);
  CHECK(*no_member.error_message == "Member m2 is not a member of group g.");
  CHECK(group.error({.member = "m2", .epoch = left_epoch}) == ErrorCode::unknown_member_id);
  CHECK(group.error({.member = "m1", .epoch = 2, .instance = "i"}) == ErrorCode::unknown_member_id);
}

TEST_CASE("requests that cannot be meant are refused with the reason") {
  Coordinator group;
  group.set_topic("one", 1);
  const auto reason = [&](const Beat& say) {
    const auto answer = group.beat(say);
    CHECK(ErrorCode{answer.error_code} == ErrorCode::invalid_request);
    CHECK_FALSE(answer.member_id.has_value());
    return answer.error_message->str();
  };
  Beat say = joining("");
  CHECK(reason(say) == "MemberId can't be empty.");
  say = joining("m1");
  say.instance = " ";
  CHECK(reason(say) == "InstanceId can't be empty.");
  say = joining("m1");
  say.rack = "";
  CHECK(reason(say) == "RackId can't be empty.");
  say = joining("m1");
  say.rebalance_timeout_ms = -1;
  CHECK(reason(say) == "RebalanceTimeoutMs must be provided in first request.");
  say = joining("m1");
  say.owned = group.partitions("one", {0});
  CHECK(reason(say) == "TopicPartitions must be empty when (re-)joining.");
  say = joining("m1");
  say.topics.reset();
  CHECK(reason(say) == "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.");
  CHECK(reason({.member = "m1", .epoch = static_left_epoch}) == "InstanceId can't be null.");
  CHECK(reason({.member = "m1", .epoch = -3}) == "MemberEpoch is invalid.");
  CHECK(group.written().empty());
}

TEST_CASE("before version 1 the coordinator gives the member its id") {
  Coordinator group;
  group.set_topic("one", 1);
  Beat say = joining("");
  say.version = 0;
  const auto answer = group.beat(say);
  CHECK(answer.error_code == 0);
  CHECK(answer.member_id->size() == 22);
  CHECK(group.describe().members.at(0).member_id == *answer.member_id);
}

TEST_CASE("an assignor is one of the configured ones, and the most wanted one assigns") {
  Coordinator group;
  group.set_topic("one", 4);
  Beat say = joining("m1");
  say.assignor = "mine";
  const auto refused = group.beat(say);
  CHECK(ErrorCode{refused.error_code} == ErrorCode::unsupported_assignor);
  CHECK(*refused.error_message == "ServerAssignor mine is not supported. Supported assignors: uniform, range.");
  say.assignor = "range";
  group.beat(say);
  CHECK(group.describe().assignor_name == "range");
  CHECK(group.journal.has("Computed a new target assignment for epoch 2 with 'range' assignor"));
}

TEST_CASE("of assignors with equally many wishes the one that was wished for last assigns") {
  Coordinator group;
  group.set_topic("one", 3);
  Beat say = joining("m1");
  say.assignor = "uniform";
  group.beat(say);
  group.pass_ms(1000);
  say = joining("m2");
  say.assignor = "range";
  group.beat(say);
  CHECK(group.journal.has("Computed a new target assignment for epoch 3 with 'range' assignor"));
  CHECK(group.describe().assignor_name == "uniform");
}

TEST_CASE("a full group takes nobody more, but its own members again") {
  GroupSettings settings;
  settings.consumer_size_max = 1;
  Coordinator group(settings);
  group.set_topic("one", 1);
  group.beat(joining("m1"));
  const auto refused = group.beat(joining("m2"));
  CHECK(ErrorCode{refused.error_code} == ErrorCode::group_max_size_reached);
  CHECK(*refused.error_message == "The consumer group has reached its maximum capacity of 1 members.");
  CHECK(group.error(joining("m1")) == ErrorCode::none);
}

TEST_CASE("who leaves is forgotten at once, and the others get its partitions") {
  Coordinator group;
  share_one(group);
  const auto left = group.beat({.member = "m1", .epoch = left_epoch});
  CHECK(left.error_code == 0);
  CHECK(left.member_epoch == left_epoch);
  CHECK(group.written_types() == Types{-8, -7, -5, 3});
  group.pass_ms(1000);
  CHECK(Coordinator::assigned(group.beat({.member = "m2", .epoch = 3})) == group.partitions("one", {0, 1, 2, 3}));
}

TEST_CASE("a silent member is fenced when its session ends") {
  Coordinator group;
  share_one(group);
  group.pass_ms(30'000);
  group.beat({.member = "m2", .epoch = 3});
  group.pass_ms(14'999);
  CHECK(group.describe().members.size() == 2);
  group.pass_ms(1);
  CHECK(group.describe().members.size() == 1);
  CHECK(group.journal.has("[GroupId g] Member m1 fenced from the group because the member session expired."));
}

TEST_CASE("a member that does not revoke in time is fenced, though it sends heartbeats") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("m1"));
  group.pass_ms(1000);
  group.beat(joining("m2"));
  group.beat({.member = "m1", .epoch = 2});
  for (int i = 0; i < 5; ++i) {
    group.pass_ms(10'000);
    CHECK(group.error({.member = "m1", .epoch = 2, .owned = group.partitions("one", {0, 1})}) == ErrorCode::none);
    group.beat({.member = "m2", .epoch = 3});
  }
  group.pass_ms(10'000);
  CHECK(group.error({.member = "m1", .epoch = 2}) == ErrorCode::unknown_member_id);
  CHECK(group.journal.has("because it failed to transition from epoch 2 within 60000ms."));
}

TEST_CASE("new partitions, new topics and deleted ones bring a new assignment") {
  Coordinator group;
  group.set_topic("one", 1);
  group.beat(joining("m1", {"one", "two"}));
  group.pass_ms(1000);
  group.set_topic("one", 2);
  CHECK(Coordinator::assigned(group.beat({.member = "m1", .epoch = 2})) == group.partitions("one", {0, 1}));
  group.pass_ms(1000);
  group.set_topic("two", 1);
  CHECK(Coordinator::assigned(group.beat({.member = "m1", .epoch = 3})).size() == 2);
  group.pass_ms(1000);
  group.remove_topic("one");
  const auto less = group.beat({.member = "m1", .epoch = 4});
  CHECK(Coordinator::assigned(less) == group.partitions("two", {0}));
  // Topics of others are nobody's business.
  group.written();
  group.set_topic("three", 1);
  group.beat({.member = "m1", .epoch = 4});
  CHECK(group.written().empty());
}

TEST_CASE("a member that subscribes to nothing belongs to the group") {
  Coordinator group;
  group.set_topic("one", 1);
  const auto answer = group.beat(joining("m1", {}));
  CHECK(answer.member_epoch == 1);
  CHECK(Coordinator::assigned(answer).empty());
  CHECK(group.state() == "Stable");
}

TEST_CASE("who ends a subscription gives its partitions up even before the next assignment") {
  Coordinator group;
  group.set_topic("one", 1);
  group.set_topic("two", 1);
  group.beat(joining("m1", {"one", "two"}));
  const auto answer = group.beat({.member = "m1", .epoch = 2, .topics = std::vector<std::string>{"two"}});
  CHECK(answer.member_epoch == 2);
  CHECK(Coordinator::assigned(answer) == group.partitions("two", {0}));
  CHECK(group.describe().members.at(0).assignment.topic_partitions.size() == 2);  // until it says that it did
}

TEST_CASE("an empty group has equal epochs, and its next member does not wait for the assignment interval") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("m1"));
  group.beat({.member = "m1", .epoch = left_epoch});
  const auto loaded = group.reloaded();
  for (Coordinator* each : {&group, loaded.get()}) {
    CHECK(each->describe().group_epoch == 3);
    CHECK(each->describe().assignment_epoch == 3);
    CHECK(Coordinator::assigned(each->beat(joining("m2"))) == group.partitions("one", {0, 1}));
  }
}

}  // namespace highwater::group
