// Members with the classic protocol in consumer groups, and groups that move from one protocol to the other.
#include <doctest/doctest.h>

#include "broker/machines/group/consumer_protocol.h"
#include "broker/machines/group/limits.h"
#include "broker/machines/group/test_consumers.h"

namespace highwater::group {
namespace {

using test::Beat;
using test::Coordinator;
using test::joining;

template <class Message>
wire::Blob protocol_bytes(const Message& message) {
  wire::Writer writer;
  writer.i16(3);
  encode(writer, message, 3);
  return wire::Blob::copy_of(writer.flatten());
}

// A consumer with the classic protocol.
struct Classic {
  std::string member;
  std::vector<std::string> topics = {"one"};
  std::optional<std::string> instance = {};
  std::int32_t generation = -1;
  std::vector<std::pair<std::string, std::vector<std::int32_t>>> owned = {};
};

messages::JoinGroupRequest join_request(const Classic& who) {
  messages::ConsumerProtocolSubscription subscription;
  subscription.topics.assign(who.topics.begin(), who.topics.end());
  for (const auto& [topic, indexes] : who.owned) subscription.owned_partitions.push_back({topic, indexes});
  messages::JoinGroupRequest what;
  what.group_id = "g";
  what.member_id = who.member;
  what.group_instance_id = who.instance;
  what.session_timeout_ms = 30'000;
  what.rebalance_timeout_ms = 40'000;
  what.protocol_type = "consumer";
  what.protocols.push_back({"range", protocol_bytes(subscription)});
  return what;
}

messages::JoinGroupResponse join(Coordinator& group, const Classic& who) {
  return group.ask<messages::JoinGroupResponse>(&GroupMachine::on_join, join_request(who), 9);
}

messages::SyncGroupResponse sync(Coordinator& group, const Classic& who) {
  messages::SyncGroupRequest what;
  what.group_id = "g";
  what.member_id = who.member;
  what.group_instance_id = who.instance;
  what.generation_id = who.generation;
  what.protocol_type = "consumer";
  what.protocol_name = "range";
  return group.ask<messages::SyncGroupResponse>(&GroupMachine::on_sync, what, 5);
}

ErrorCode heartbeat(Coordinator& group, const Classic& who) {
  messages::HeartbeatRequest what;
  what.group_id = "g";
  what.member_id = who.member;
  what.group_instance_id = who.instance;
  what.generation_id = who.generation;
  return ErrorCode{group.ask<messages::HeartbeatResponse>(&GroupMachine::on_heartbeat, what, 4).error_code};
}

ErrorCode leave(Coordinator& group, const Classic& who) {
  messages::LeaveGroupRequest what;
  what.group_id = "g";
  what.members.push_back({who.member, who.instance, std::nullopt});
  const auto answer = group.ask<messages::LeaveGroupResponse>(&GroupMachine::on_leave, what, 5);
  return ErrorCode{answer.members.at(0).error_code};
}

std::vector<std::int32_t> synced(Coordinator& group, const Classic& who) {
  const auto answer = sync(group, who);
  REQUIRE(ErrorCode{answer.error_code} == ErrorCode::none);
  const auto assignment = read_assignment(answer.assignment.view());
  REQUIRE(assignment.has_value());
  return assignment->assigned_partitions.empty() ? std::vector<std::int32_t>()
                                                 : assignment->assigned_partitions.at(0).partitions;
}

// A classic group of two, stable in generation 1, each with one partition.
std::vector<Classic> classic_group(Coordinator& group) {
  std::vector<Classic> members;
  for (const char* instance : {"i1", "i2"}) {
    Classic who{.member = "", .instance = instance};
    group.machine.on_join(1000 + members.size(), {"c", "/127.0.0.1", 9}, join_request(who), group.now);
    members.push_back(who);
  }
  group.pass_ms(6000);
  for (const Answered& answered : group.machine.take_answers()) {
    const auto& joined = std::get<messages::JoinGroupResponse>(answered.answer);
    members.at(answered.request - 1000).member = joined.member_id.str();
    members.at(answered.request - 1000).generation = joined.generation_id;
  }
  messages::SyncGroupRequest what;
  what.group_id = "g";
  what.generation_id = members[0].generation;
  std::int32_t partition = 0;
  for (const Classic& who : members) {
    messages::ConsumerProtocolAssignment assignment;
    assignment.assigned_partitions.push_back({"one", {partition++}});
    what.assignments.push_back({who.member, protocol_bytes(assignment)});
  }
  for (const Classic& who : members) {
    what.member_id = who.member;
    group.machine.on_sync(2000, {"c", "/127.0.0.1", 5}, what, group.now);
  }
  for (const Answered& answered : group.machine.take_answers()) {
    REQUIRE(std::get<messages::SyncGroupResponse>(answered.answer).error_code == 0);
  }
  return members;
}

// As the leader of a classic group of one.
void assign(Coordinator& group, const Classic& who, std::vector<std::int32_t> partitions) {
  messages::ConsumerProtocolAssignment assignment;
  assignment.assigned_partitions.push_back({"one", std::move(partitions)});
  messages::SyncGroupRequest what;
  what.group_id = "g";
  what.member_id = who.member;
  what.group_instance_id = who.instance;
  what.generation_id = who.generation;
  what.assignments.push_back({who.member, protocol_bytes(assignment)});
  const auto answer = group.ask<messages::SyncGroupResponse>(&GroupMachine::on_sync, what, 5);
  REQUIRE(ErrorCode{answer.error_code} == ErrorCode::none);
}

// Alone in a classic group, it has two partitions and keeps them while it joins the next generation.
Classic cooperative_member(Coordinator& group) {
  Classic who{.member = "", .instance = "i"};
  group.machine.on_join(1000, {"c", "/127.0.0.1", 9}, join_request(who), group.now);
  group.pass_ms(6000);
  const auto answers = group.machine.take_answers();
  REQUIRE(answers.size() == 1);
  const auto& joined = std::get<messages::JoinGroupResponse>(answers[0].answer);
  who.member = joined.member_id.str();
  who.generation = joined.generation_id;
  assign(group, who, {0, 1});
  who.owned = {{"one", {0, 1}}};
  who.generation = join(group, who).generation_id;
  return who;
}

}  // namespace

TEST_CASE("a classic member of a consumer group is refused when the log would not take what it says") {
  Coordinator group;
  group.set_topic("one", 3);
  group.beat(joining("m1"));
  group.written();
  group.machine.ask_before_writing(
      [](const StateRecord& record) { return !record.value || record.value->size() < 500; });
  const std::vector<std::string> many = {std::string(249, 'a'), std::string(249, 'b')};
  CHECK(ErrorCode{join(group, {.member = "m2", .topics = many}).error_code} == ErrorCode::unknown_server_error);
  CHECK(group.written().empty());
}

TEST_CASE("a classic member with a malformed subscription cannot join a consumer group") {
  Coordinator group;
  group.set_topic("one", 3);
  group.beat(joining("m1"));
  group.written();
  messages::JoinGroupRequest what = join_request({.member = "m2"});
  what.protocols[0].metadata = wire::Blob();
  const auto answer = group.ask<messages::JoinGroupResponse>(&GroupMachine::on_join, what, 9);
  CHECK(ErrorCode{answer.error_code} == ErrorCode::inconsistent_group_protocol);
  CHECK(group.written().empty());
}

TEST_CASE("a classic consumer works in a consumer group") {
  Coordinator group;
  group.set_topic("one", 4);
  group.beat(joining("new"));
  group.pass_ms(1000);
  Classic old{.member = "old"};
  const auto joined = join(group, old);
  REQUIRE(ErrorCode{joined.error_code} == ErrorCode::none);
  CHECK(joined.generation_id == 3);
  CHECK(*joined.protocol_type == "consumer");
  CHECK(*joined.protocol_name == "range");
  CHECK(joined.leader.empty());
  old.generation = joined.generation_id;
  CHECK(synced(group, old).empty());
  // The other one gives partitions up; a heartbeat then tells the classic one to join again.
  CHECK(heartbeat(group, old) == ErrorCode::none);
  group.beat({.member = "new", .epoch = 2});
  group.beat({.member = "new", .epoch = 2, .owned = group.partitions("one", {0, 1})});
  CHECK(heartbeat(group, old) == ErrorCode::rebalance_in_progress);
  old.generation = join(group, old).generation_id;
  CHECK(synced(group, old) == std::vector<std::int32_t>{2, 3});
  CHECK(heartbeat(group, old) == ErrorCode::none);
  CHECK(group.describe().members.at(1).member_type == 0);
}

TEST_CASE("a classic member revokes by joining again without its partitions") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  group.pass_ms(1000);
  Classic old{.member = "old"};
  old.generation = join(group, old).generation_id;
  group.beat({.member = "new", .epoch = 2, .owned = Partitions()});
  old.generation = join(group, old).generation_id;
  CHECK(synced(group, old).size() == 1);
  old.owned = {{"one", synced(group, old)}};
  group.pass_ms(1000);
  group.beat(joining("newer"));
  group.beat(joining("newest"));
  group.pass_ms(1000);
  group.beat({.member = "newer", .epoch = 4, .owned = Partitions()});
  CHECK(heartbeat(group, old) == ErrorCode::rebalance_in_progress);
}

TEST_CASE("a member that changes to the new protocol while it must revoke is fenced if it does not") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("other", {"two"}));
  group.pass_ms(1000);
  Classic old{.member = "old"};
  old.generation = join(group, old).generation_id;
  old.owned = {{"one", synced(group, old)}};
  REQUIRE(old.owned[0].second.size() == 2);
  old.topics = {"two"};
  old.generation = join(group, old).generation_id;
  synced(group, old);
  const Beat keeping{.member = "old", .epoch = old.generation};
  for (int seconds = 0; seconds < 40; seconds += 10) {
    CHECK(group.error(keeping) == ErrorCode::none);
    group.beat(joining("other", {"two"}));
    group.pass_ms(10'000);
  }
  CHECK(group.error(keeping) == ErrorCode::unknown_member_id);
}

TEST_CASE("classic members hear what their protocol has for it") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  Classic old{.member = "old"};
  CHECK(heartbeat(group, old) == ErrorCode::unknown_member_id);
  CHECK(heartbeat(group, {.member = "new", .generation = 2}) == ErrorCode::unknown_member_id);
  old.generation = join(group, old).generation_id;
  CHECK(heartbeat(group, {.member = "old", .generation = old.generation + 1}) == ErrorCode::illegal_generation);
  CHECK(ErrorCode{sync(group, {.member = "old", .generation = 77}).error_code} == ErrorCode::illegal_generation);
  CHECK(heartbeat(group, {.member = "old", .instance = "i", .generation = old.generation}) ==
        ErrorCode::unknown_member_id);
  CHECK(leave(group, {.member = "nobody"}) == ErrorCode::unknown_member_id);
  CHECK(leave(group, old) == ErrorCode::none);
  CHECK(group.describe().members.size() == 1);
}

TEST_CASE("an unknown classic consumer is given an id first") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  group.written();
  const auto given = join(group, {.member = ""});
  CHECK(ErrorCode{given.error_code} == ErrorCode::member_id_required);
  CHECK(given.member_id.size() == 22);
  // Before anybody looks at its subscription.
  messages::JoinGroupRequest odd = join_request({.member = ""});
  odd.protocols[0].metadata = wire::Blob();
  CHECK(ErrorCode{group.ask<messages::JoinGroupResponse>(&GroupMachine::on_join, odd, 9).error_code} ==
        ErrorCode::member_id_required);
  CHECK(group.written().empty());
  CHECK(ErrorCode{join(group, {.member = given.member_id.str()}).error_code} == ErrorCode::none);
}

TEST_CASE("a classic member that was told to join again and does not is fenced") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  group.pass_ms(1000);
  Classic old{.member = "old"};
  old.generation = join(group, old).generation_id;
  synced(group, old);
  group.beat({.member = "new", .epoch = 2, .owned = Partitions()});
  for (int i = 0; i < 4; ++i) {
    CHECK(heartbeat(group, old) == ErrorCode::rebalance_in_progress);
    group.beat({.member = "new", .epoch = 3});
    group.pass_ms(10'000);
  }
  CHECK(heartbeat(group, old) == ErrorCode::unknown_member_id);
  CHECK(group.journal.has("because the classic member failed to join within the rebalance timeout."));
}

TEST_CASE("a classic member that slept through its end does not bring its partitions back") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  const std::string first_id = join(group, {.member = ""}).member_id.str();
  const Classic asleep{.member = first_id, .owned = {{"one", {0, 1}}}};
  // Some clients claim what they had with a new id, too.
  CHECK(ErrorCode{join(group, asleep).error_code} == ErrorCode::none);
  CHECK(leave(group, asleep) == ErrorCode::none);
  group.written();
  // It would commit what another member reads by now.
  CHECK(ErrorCode{join(group, asleep).error_code} == ErrorCode::unknown_member_id);
  CHECK(group.written().empty());

  Classic awake = asleep;
  awake.member = join(group, {.member = ""}).member_id.str();
  CHECK(awake.member != first_id);
  CHECK(ErrorCode{join(group, awake).error_code} == ErrorCode::none);
  CHECK(ErrorCode{join(group, awake).error_code} == ErrorCode::none);
}

TEST_CASE("of the ids that nobody joined with the coordinator remembers the last") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  const auto joined_after = [&](std::size_t others) {
    const std::string id = join(group, {.member = ""}).member_id.str();
    for (std::size_t i = 0; i < others; ++i) join(group, {.member = ""});
    return ErrorCode{join(group, {.member = id, .owned = {{"one", {0}}}}).error_code};
  };
  CHECK(joined_after(given_ids_max - 1) == ErrorCode::none);
  CHECK(joined_after(given_ids_max) == ErrorCode::unknown_member_id);
}

TEST_CASE("a classic group becomes a consumer group when a new consumer joins, and back when that leaves") {
  Coordinator group;
  group.set_topic("one", 2);
  auto old = classic_group(group);
  group.written();
  REQUIRE(group.machine.describe("g", 5).group_state == "Stable");

  CHECK(group.error(joining("new")) == ErrorCode::none);
  CHECK(group.journal.has("[GroupId g] Converted the classic group to a consumer group."));
  CHECK(group.describe().members.size() == 3);
  const auto types = [&] { return group.written_types(); }();
  CHECK(std::vector<int>(types.begin(), types.begin() + 8) == std::vector<int>{-2, 5, 5, 3, 7, 7, 6, 8});
  for (const Classic& who : old) CHECK(heartbeat(group, who) == ErrorCode::rebalance_in_progress);

  group.beat({.member = "new", .epoch = left_epoch});
  CHECK(group.journal.has("[GroupId g] Converted the consumer group to a classic group."));
  CHECK(group.machine.describe("g", 5).group_state == "PreparingRebalance");
  CHECK(group.machine.describe("g", 5).members.size() == 2);
  CHECK(group.written_types().back() == 2);
  const auto reloaded = group.reloaded();
  CHECK(reloaded->machine.describe("g", 5).members.size() == 2);
  // What the new consumer had is nobody's until the next coordinator has it assigned.
  CHECK(reloaded->machine.describe("g", 5).group_state == "PreparingRebalance");
}

TEST_CASE("a static consumer that changes its protocol in the middle of a rebalance takes over what nobody has") {
  Coordinator group;
  group.set_topic("one", 2);
  const auto old = classic_group(group);
  messages::LeaveGroupRequest leaving;
  leaving.group_id = "g";
  leaving.members.push_back({.member_id = old[1].member, .group_instance_id = *old[1].instance});
  group.ask<messages::LeaveGroupResponse>(&GroupMachine::on_leave, leaving, 5);
  REQUIRE(group.machine.describe("g", 5).group_state == "PreparingRebalance");

  Beat same = joining("new");
  same.instance = old[0].instance;
  CHECK(Coordinator::assigned(group.beat(same)) == group.partitions("one", {0, 1}));
}

TEST_CASE("a new consumer waits for what cooperative members of a classic group still have") {
  Coordinator group;
  group.set_topic("one", 2);
  Classic old = cooperative_member(group);
  SUBCASE("the leader has just taken a partition away") { assign(group, old, {0}); }
  SUBCASE("a second rebalance began before the first one assigned anything") {
    old.topics.emplace_back("two");
    old.generation = join(group, old).generation_id;
  }
  const auto joined = group.beat(joining("new"));
  CHECK(Coordinator::assigned(joined).empty());

  CHECK(heartbeat(group, old) == ErrorCode::rebalance_in_progress);
  old.generation = join(group, old).generation_id;
  const auto kept = synced(group, old);
  REQUIRE(kept.size() == 1);
  CHECK_FALSE(group.beat({.member = "new", .epoch = joined.member_epoch}).assignment.has_value());
  // Only now does the old consumer say that it has given the other partition up.
  old.owned = {{"one", kept}};
  join(group, old);
  CHECK(Coordinator::assigned(group.beat({.member = "new", .epoch = joined.member_epoch})) ==
        group.partitions("one", {1 - kept[0]}));
}

TEST_CASE("a classic process that takes over the last new consumer makes the group classic") {
  Coordinator group;
  group.set_topic("one", 2);
  Beat last = joining("new");
  last.instance = "i";
  group.beat(last);
  const auto joined = join(group, {.member = "", .instance = "i"});
  CHECK(ErrorCode{joined.error_code} == ErrorCode::none);
  CHECK(group.machine.describe("g", 5).group_state == "Stable");
  const auto members = group.machine.describe("g", 5).members;
  REQUIRE(members.size() == 1);
  CHECK(read_assignment(members[0].member_assignment.view())->assigned_partitions.at(0).partitions.size() == 2);
}

TEST_CASE("a group that becomes classic gives nobody what another member still has") {
  Coordinator group;
  group.set_topic("one", 2);
  group.set_topic("two", 1);
  Beat last = joining("new", {"two"});
  last.instance = "i";
  group.beat(last);
  group.pass_ms(1000);
  Classic owner{.member = "owner"};
  owner.generation = join(group, owner).generation_id;
  REQUIRE(synced(group, owner).size() == 2);
  group.pass_ms(1000);
  Classic next{.member = "next"};
  next.generation = join(group, next).generation_id;
  REQUIRE(synced(group, next).empty());

  REQUIRE(ErrorCode{join(group, {.member = "", .topics = {"two"}, .instance = "i"}).error_code} == ErrorCode::none);
  REQUIRE(group.journal.has("[GroupId g] Converted the consumer group to a classic group."));
  CHECK(ErrorCode{sync(group, next).error_code} == ErrorCode::rebalance_in_progress);
  CHECK(ErrorCode{sync(*group.reloaded(), next).error_code} == ErrorCode::illegal_generation);
}

TEST_CASE("the migration policy decides which way groups may go") {
  const auto with = [](MigrationPolicy policy) {
    GroupSettings settings;
    settings.migration = policy;
    return settings;
  };
  SUBCASE("not up") {
    for (const MigrationPolicy policy : {MigrationPolicy::disabled, MigrationPolicy::downgrade}) {
      Coordinator group(with(policy));
      group.set_topic("one", 2);
      classic_group(group);
      const auto refused = group.beat(joining("new"));
      CHECK(ErrorCode{refused.error_code} == ErrorCode::group_id_not_found);
      CHECK(*refused.error_message ==
            "Cannot upgrade classic group g to consumer group because online upgrade is disabled.");
      CHECK(group.machine.describe("g", 5).group_state == "Stable");
    }
  }
  SUBCASE("not down") {
    Coordinator group(with(MigrationPolicy::upgrade));
    group.set_topic("one", 2);
    classic_group(group);
    group.beat(joining("new"));
    group.beat({.member = "new", .epoch = left_epoch});
    CHECK(group.describe().members.size() == 2);
  }
  SUBCASE("no classic members at all") {
    Coordinator group(with(MigrationPolicy::disabled));
    group.set_topic("one", 2);
    group.beat(joining("new"));
    CHECK(ErrorCode{join(group, {.member = "old"}).error_code} == ErrorCode::inconsistent_group_protocol);
  }
}

TEST_CASE("an empty group takes the protocol of whoever comes") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining("new"));
  group.beat({.member = "new", .epoch = left_epoch});
  CHECK(group.state() == "Empty");
  CHECK(ErrorCode{join(group, {.member = "old"}).error_code} == ErrorCode::unknown_member_id);
  const auto given = join(group, {.member = ""});
  CHECK(ErrorCode{given.error_code} == ErrorCode::member_id_required);
  CHECK(group.journal.has("[GroupId g] Converted the empty consumer group to a classic group."));
}

}  // namespace highwater::group
