#include <doctest/doctest.h>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/test_classic.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using messages::JoinGroupResponse;
using messages::SyncGroupResponse;
using test::Bench;
using test::Client;
using State = ClassicGroup::State;

TEST_CASE("the first rebalance waits longer while members come, up to the rebalance timeout") {
  Bench bench;
  const Client patient{.rebalance_ms = 7'000, .version = 3};
  const RequestId first = bench.send_join(patient);
  bench.pass_ms(2'000);
  bench.send_join(patient);
  bench.pass_ms(2'000);  // 3 s have passed: 3 s more, because somebody came
  bench.send_join(patient);
  bench.pass_ms(2'900);
  CHECK_FALSE(bench.is_answered(first));
  bench.pass_ms(99);
  CHECK_FALSE(bench.is_answered(first));
  bench.pass_ms(1);  // after the second step, 1 s of 7 is left
  CHECK(bench.is_answered(first));
  CHECK(bench.group()->members().size() == 3);
}

TEST_CASE("the first rebalance ends after one step when nobody else comes") {
  Bench bench;
  const RequestId first = bench.send_join({.version = 3});
  bench.pass_ms(3'000);
  CHECK(bench.answer_of<JoinGroupResponse>(first).generation_id == 1);
}

TEST_CASE("without a delay, members that start together come into the first generation together") {
  Bench bench({.initial_rebalance_delay = {}});
  const RequestId first = bench.send_join({.version = 3});
  bench.pass_ms(9);
  CHECK_FALSE(bench.is_answered(first));
  const RequestId second = bench.send_join({.version = 3});
  bench.pass_ms(1);
  CHECK(bench.answer_of<JoinGroupResponse>(first).generation_id == 1);
  CHECK(bench.answer_of<JoinGroupResponse>(second).generation_id == 1);
}

TEST_CASE("a rebalance goes on without dynamic members that do not join in time") {
  Bench bench;
  std::vector<Client> members = bench.stable({{.rebalance_ms = 20'000}, {.rebalance_ms = 30'000}});
  members[1].protocols = {{"range", "new"}};
  const RequestId join = bench.send_join(members[1]);
  CHECK_FALSE(bench.is_answered(join));
  for (int i = 0; i < 5; ++i) {
    bench.pass_ms(5'999);
    if (i < 4) CHECK(bench.heartbeat(members[0]) == ErrorCode::rebalance_in_progress);
  }
  CHECK_FALSE(bench.is_answered(join));
  bench.pass_ms(5);
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(joined.generation_id == 2);
  CHECK(joined.leader == members[1].member);
  CHECK(joined.members.size() == 1);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::unknown_member_id);
  CHECK(bench.log.have("Group g removed dynamic members who haven't joined: [" + members[0].member + "]"));
}

TEST_CASE("a static leader that does not join stays a member and leads no more") {
  Bench bench;
  const Client patient{.session_ms = 100'000, .rebalance_ms = 10'000};
  Client leader = patient;
  leader.instance = "i";
  const std::vector<Client> members = bench.stable({leader, patient});
  const RequestId join = bench.send_join(
      {.member = members[1].member, .protocols = {{"range", "new"}}, .session_ms = 100'000, .rebalance_ms = 10'000});
  bench.pass_ms(10'000);
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(joined.leader == members[1].member);
  CHECK(joined.members.size() == 2);
  CHECK(bench.log.have("failed to join before the rebalance timeout"));
}

TEST_CASE("when only static members are left and none joins, the group waits for their sessions to end") {
  Bench bench;
  const Client still{.instance = "i", .session_ms = 25'000, .rebalance_ms = 10'000};
  const std::vector<Client> members = bench.stable({still, {.session_ms = 25'000, .rebalance_ms = 10'000}});
  bench.leave(members[1]);
  bench.pass_ms(10'000);
  CHECK(bench.log.have("could not complete rebalance because no members rejoined"));
  CHECK(bench.group()->state() == State::preparing_rebalance);
  bench.pass_ms(15'000);
  CHECK(bench.group()->is_empty());
  CHECK(bench.group()->generation() == 2);
}

TEST_CASE("a group that became empty keeps its generation in the log and can begin again") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}});
  bench.pass_ms(1'000);
  bench.leave(members[0]);
  CHECK(bench.log.have("Group g with generation 2 is now empty."));
  REQUIRE(bench.book.records.size() == 1);
  messages::GroupMetadataValue value;
  REQUIRE(decode_value(*bench.book.records[0].value, value));
  messages::GroupMetadataValue expected;
  expected.protocol_type = "consumer";
  expected.generation = 2;
  expected.protocol.reset();
  expected.leader.reset();
  expected.current_state_timestamp = bench.now.wall.ms;
  CHECK(value == expected);

  const std::vector<Client> next = bench.stable({{.protocol_type = "connect"}});
  CHECK(next[0].generation == 3);
  CHECK(bench.group()->protocol_type() == "connect");
}

TEST_CASE("members that never ask for their assignment are sent away") {
  Bench bench;
  const Client patient{.session_ms = 100'000, .rebalance_ms = 10'000};
  const std::vector<Client> members = bench.joined({patient, patient, patient});
  const RequestId waiting = bench.send_sync(members[1]);
  bench.pass_ms(9'999);
  CHECK(bench.group()->members().size() == 3);
  bench.pass_ms(1);
  CHECK(ErrorCode{bench.answer_of<SyncGroupResponse>(waiting).error_code} == ErrorCode::rebalance_in_progress);
  CHECK(bench.group()->members().size() == 1);
  CHECK(bench.log.have("on pending sync request expiration"));
  const RequestId join = bench.send_join(members[1]);
  CHECK(bench.answer_of<JoinGroupResponse>(join).generation_id == 2);
}

TEST_CASE("a stable group, too, sends away who never asked for the assignment") {
  Bench bench;
  const Client patient{.session_ms = 100'000, .rebalance_ms = 10'000};
  const std::vector<Client> members = bench.joined({patient, patient});
  bench.sync(members[0], {});
  CHECK(bench.group()->state() == State::stable);
  bench.pass_ms(10'000);
  CHECK_FALSE(bench.group()->has(members[1].member));
  CHECK(bench.heartbeat(members[0]) == ErrorCode::rebalance_in_progress);
}

TEST_CASE("a static member that begins anew before it asked still owes its sync, and no other") {
  Bench bench;
  const Client patient{.session_ms = 100'000, .rebalance_ms = 10'000};
  Client fixed = patient;
  fixed.instance = "i";
  std::vector<Client> members = bench.joined({patient, fixed});
  bench.sync(members[0], {{members[0].member, "0"}, {members[1].member, "1"}});
  members[1].member = "";
  members[1].member = bench.join(members[1]).member_id.str();
  CHECK(as_text(bench.sync(members[1]).assignment.view()) == "1");
  bench.pass_ms(10'000);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);
}

}  // namespace
}  // namespace highwater::group
