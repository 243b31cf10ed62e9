#include <doctest/doctest.h>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/test_classic.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using messages::SyncGroupResponse;
using test::Bench;
using test::Client;
using State = ClassicGroup::State;

ErrorCode error_of(const SyncGroupResponse& answer) { return ErrorCode{answer.error_code}; }

TEST_CASE("members wait for the assignment of the leader") {
  Bench bench;
  const std::vector<Client> members = bench.joined({{}, {}, {}});
  const RequestId waiting = bench.send_sync(members[1]);
  CHECK_FALSE(bench.is_answered(waiting));
  const SyncGroupResponse own =
      bench.sync(members[0], {{members[0].member, "0"}, {members[1].member, "1"}, {"x", "?"}});
  CHECK(as_text(own.assignment.view()) == "0");
  CHECK(own.protocol_type == wire::Text("consumer"));
  CHECK(own.protocol_name == wire::Text("range"));
  CHECK(as_text(bench.answer_of<SyncGroupResponse>(waiting).assignment.view()) == "1");
  CHECK(bench.group()->state() == State::stable);
  CHECK(bench.log.have("Assignment received from leader " + members[0].member +
                       " for group g for generation 1. The "
                       "group has 3 members, 0 of which are static."));

  // Whoever comes later hears it at once; the leader forgot this one.
  const SyncGroupResponse late = bench.sync(members[2]);
  CHECK(error_of(late) == ErrorCode::none);
  CHECK(late.assignment.empty());
}

TEST_CASE("an assignment of an earlier generation is not handed out again") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}});
  Client leader = members[0];
  leader.generation = bench.join(leader).generation_id;
  CHECK(bench.sync(leader, {}).assignment.empty());
}

TEST_CASE("the log has the group as the leader assigned it") {
  Bench bench;
  const std::vector<Client> members = bench.joined({{.instance = "i", .protocols = {{"range", "mine"}}}});
  const std::int64_t since = bench.now.wall.ms;
  bench.book.records.clear();
  bench.pass_ms(1'500);
  bench.sync(members[0], {{members[0].member, "all"}});
  REQUIRE(bench.book.records.size() == 1);
  messages::GroupMetadataValue value;
  REQUIRE(decode_value(*bench.book.records[0].value, value));
  messages::GroupMetadataValue expected;
  expected.protocol_type = "consumer";
  expected.generation = 1;
  expected.protocol = "range";
  expected.leader = members[0].member;
  expected.current_state_timestamp = since;  // when the group began to wait for the leader
  auto& member = expected.members.emplace_back();
  member.member_id = members[0].member;
  member.group_instance_id = "i";
  member.client_id = "c";
  member.client_host = "/127.0.0.1";
  member.rebalance_timeout = 60'000;
  member.session_timeout = 10'000;
  member.subscription = wire::Blob(as_bytes("mine"));
  member.assignment = wire::Blob(as_bytes("all"));
  CHECK(value == expected);
}

TEST_CASE("a sync that does not fit the group is refused") {
  Bench bench;
  CHECK(error_of(bench.sync({.member = "x"})) == ErrorCode::unknown_member_id);
  bench.join({});
  CHECK(error_of(bench.sync({.member = "x"})) == ErrorCode::unknown_member_id);

  const std::vector<Client> members = bench.joined({{.instance = "i"}});
  Client one = members[0];
  one.generation = 2;
  CHECK(error_of(bench.sync(one)) == ErrorCode::illegal_generation);
  one = members[0];
  one.member = "x";
  CHECK(error_of(bench.sync(one)) == ErrorCode::fenced_instance_id);
  one = members[0];
  one.protocol_type = "connect";
  CHECK(error_of(bench.sync(one)) == ErrorCode::inconsistent_group_protocol);
  one = members[0];
  one.protocols = {{"sticky", ""}};
  CHECK(error_of(bench.sync(one)) == ErrorCode::inconsistent_group_protocol);
  CHECK(bench.group()->state() == State::completing_rebalance);
}

TEST_CASE("a sync during the next rebalance is told to join again") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  bench.send_join(members[0]);
  CHECK(error_of(bench.sync(members[1])) == ErrorCode::rebalance_in_progress);
}

TEST_CASE("a member that asks twice for its assignment is answered twice") {
  Bench bench;
  const std::vector<Client> members = bench.joined({{}, {}});
  const RequestId first = bench.send_sync(members[1]);
  const RequestId second = bench.send_sync(members[1]);
  CHECK(error_of(bench.answer_of<SyncGroupResponse>(first)) == ErrorCode::rebalance_in_progress);
  bench.sync(members[0], {});
  CHECK(error_of(bench.answer_of<SyncGroupResponse>(second)) == ErrorCode::none);
}

TEST_CASE("a group that is too large for the log rebalances, and nothing of it is written") {
  Bench bench;
  bench.book.can_store = [](const StateRecord& record) { return record.value->size() < 1'000; };
  const std::vector<Client> members = bench.joined({{}, {}});
  bench.book.records.clear();
  const RequestId waiting = bench.send_sync(members[1]);
  const std::string much(1'000, 'x');
  CHECK(error_of(bench.sync(members[0], {{members[0].member, much}})) == ErrorCode::unknown_server_error);
  CHECK(error_of(bench.answer_of<SyncGroupResponse>(waiting)) == ErrorCode::unknown_server_error);
  CHECK(bench.book.records.empty());
  CHECK(bench.group()->state() == State::preparing_rebalance);

  // The members come again, and with less the group is whole.
  const RequestId second = bench.send_join(members[1]);
  Client leader = members[0];
  leader.generation = bench.join(leader).generation_id;
  CHECK(leader.generation == 2);
  CHECK(error_of(bench.sync(leader, {{leader.member, "0"}})) == ErrorCode::none);
  CHECK(bench.is_answered(second));
  CHECK(bench.book.records.size() == 1);
}

TEST_CASE("a static member that comes back with more than the log takes begins a rebalance") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{.instance = "i"}});
  bench.book.can_store = [](const StateRecord& record) { return record.value->size() < 1'000; };
  const RequestId back = bench.send_join({.instance = "i", .protocols = {{"range", std::string(1'000, 'x')}}});
  CHECK(bench.book.records.empty());
  CHECK(bench.answer_of<messages::JoinGroupResponse>(back).generation_id == 2);
}

}  // namespace
}  // namespace highwater::group
