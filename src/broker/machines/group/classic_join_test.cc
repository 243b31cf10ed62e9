#include <doctest/doctest.h>

#include <regex>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/limits.h"
#include "broker/machines/group/test_classic.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using messages::JoinGroupResponse;
using messages::SyncGroupResponse;
using test::Bench;
using test::Client;
using State = ClassicGroup::State;

ErrorCode error_of(const JoinGroupResponse& answer) { return ErrorCode{answer.error_code}; }

TEST_CASE("a new member is given an id first and joins with it") {
  Bench bench;
  const JoinGroupResponse given = bench.join({.client_id = "app"});
  CHECK(error_of(given) == ErrorCode::member_id_required);
  CHECK(given.generation_id == -1);
  CHECK(given.protocol_name == std::nullopt);
  const std::regex form("app-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}");
  CHECK(std::regex_match(given.member_id.str(), form));

  const RequestId join = bench.send_join({.member = given.member_id.str()});
  bench.pass_ms(2'999);
  CHECK_FALSE(bench.is_answered(join));
  bench.pass_ms(1);
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(error_of(joined) == ErrorCode::none);
  CHECK(joined.generation_id == 1);
  CHECK(joined.leader == given.member_id);
  CHECK(joined.member_id == given.member_id);
  CHECK(joined.protocol_type == wire::Text("consumer"));
  CHECK(joined.protocol_name == wire::Text("range"));
  CHECK_FALSE(joined.skip_assignment);
  REQUIRE(joined.members.size() == 1);
  CHECK(as_text(joined.members[0].metadata.view()) == "m");
}

TEST_CASE("an old client is a member with its first request") {
  Bench bench;
  const RequestId join = bench.send_join({.version = 3});
  bench.await(join);
  CHECK(error_of(bench.answer_of<JoinGroupResponse>(join)) == ErrorCode::none);
}

TEST_CASE("only the leader hears of all members") {
  Bench bench;
  const std::vector<Client> members = bench.joined({{}, {.instance = "i"}});
  const JoinGroupResponse leader = bench.join(members[0]);
  const JoinGroupResponse other = bench.join(members[1]);
  CHECK(leader.members.size() == 2);
  CHECK(other.members.empty());
  CHECK(other.leader == members[0].member);
  CHECK(bench.group()->state() == State::completing_rebalance);
}

TEST_CASE("the first join of a group makes its record, even when the group cannot take it") {
  Bench bench;
  CHECK(error_of(bench.join({.protocols = {}})) == ErrorCode::inconsistent_group_protocol);
  REQUIRE(bench.book.records.size() == 1);
  messages::GroupMetadataValue value;
  REQUIRE(decode_value(*bench.book.records[0].value, value));
  messages::GroupMetadataValue expected;
  expected.protocol.reset();
  expected.leader.reset();
  expected.current_state_timestamp = 5'000'000;
  CHECK(value == expected);
  CHECK(bench.book.records[0].value->at(1) == 3);
  bench.join({});
  CHECK(bench.book.records.size() == 1);
}

TEST_CASE("a member id that the group does not know is refused") {
  Bench bench;
  const JoinGroupResponse without_group = bench.join({.member = "x"});
  CHECK(error_of(without_group) == ErrorCode::unknown_member_id);
  CHECK(without_group.member_id == "x");
  CHECK(bench.group() == nullptr);
  bench.joined({{}});
  CHECK(error_of(bench.join({.member = "x"})) == ErrorCode::unknown_member_id);
  CHECK(error_of(bench.join({.member = "x", .instance = "i"})) == ErrorCode::unknown_member_id);
}

TEST_CASE("a session timeout out of bounds is refused") {
  Bench bench;
  for (const std::int32_t timeout : {0, -1, 5'999, 1'800'001, INT32_MIN, INT32_MAX}) {
    CHECK(error_of(bench.join({.session_ms = timeout})) == ErrorCode::invalid_session_timeout);
  }
  CHECK(bench.group() == nullptr);
  CHECK(error_of(bench.join({.session_ms = 6'000})) == ErrorCode::member_id_required);
  CHECK(error_of(bench.join({.session_ms = 1'800'000})) == ErrorCode::member_id_required);
}

TEST_CASE("a member that speaks no common protocol is refused and disturbs nobody") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}});
  CHECK(error_of(bench.join({.protocols = {{"other", ""}}})) == ErrorCode::inconsistent_group_protocol);
  CHECK(error_of(bench.join({.protocol_type = "connect"})) == ErrorCode::inconsistent_group_protocol);
  CHECK(error_of(bench.join({.protocols = {}})) == ErrorCode::inconsistent_group_protocol);
  Client changed = members[0];
  changed.protocols = {{"other", ""}};
  const JoinGroupResponse refused = bench.join(changed);
  CHECK(error_of(refused) == ErrorCode::inconsistent_group_protocol);
  CHECK(refused.member_id == members[0].member);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);
}

TEST_CASE("a given id ends with its session when nobody joins with it") {
  Bench bench;
  const Client client = bench.with_id({.session_ms = 6'000});
  bench.pass_ms(6'000);
  CHECK(error_of(bench.join(client)) == ErrorCode::unknown_member_id);
  CHECK(bench.log.have("Pending member " + client.member));
}

TEST_CASE("a group gives out so many ids at most that nobody has joined with") {
  Bench bench;
  const Client client = bench.with_id();
  ClassicGroup& group = *bench.group();
  for (std::size_t i = 1; i < pending_members_max; ++i) group.add_pending(std::to_string(i));
  CHECK(error_of(bench.join({})) == ErrorCode::group_max_size_reached);
  bench.await(bench.send_join(client));
  CHECK(error_of(bench.join({})) == ErrorCode::member_id_required);
}

TEST_CASE("a crowd that asks for ids does not fill the log") {
  Bench bench;
  for (std::size_t i = 0; i < 3 * pending_members_told; ++i) bench.join({});
  CHECK(bench.group()->pending_members() == 3 * pending_members_told);
  CHECK(bench.log.count() <= pending_members_told + 1);
  CHECK(bench.log.have("Further member ids are not logged"));
}

TEST_CASE("a rebalance waits for members that were given their ids") {
  Bench bench;
  std::vector<Client> members = bench.stable({{}});
  const Client coming = bench.with_id();
  const RequestId leader = bench.send_join(members[0]);
  CHECK_FALSE(bench.is_answered(leader));
  const RequestId join = bench.send_join(coming);
  CHECK(bench.answer_of<JoinGroupResponse>(leader).generation_id == 2);
  CHECK(bench.answer_of<JoinGroupResponse>(join).generation_id == 2);
}

TEST_CASE("a rebalance goes on when a given id ends") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}});
  bench.with_id({.session_ms = 6'000});
  const RequestId leader = bench.send_join(members[0]);
  bench.pass_ms(6'000);
  CHECK(bench.answer_of<JoinGroupResponse>(leader).generation_id == 2);
}

TEST_CASE("ids are given out to dynamic members only") {
  Bench bench;
  Client client = bench.with_id();
  client.instance = "i";
  CHECK(error_of(bench.join(client)) == ErrorCode::unknown_server_error);
}

TEST_CASE("a client id that makes the member id too long for a record is refused") {
  Bench bench;
  CHECK(error_of(bench.join({.client_id = std::string(INT16_MAX - 36, 'x')})) == ErrorCode::unknown_server_error);
  CHECK(error_of(bench.join({.client_id = std::string(INT16_MAX - 37, 'x')})) == ErrorCode::member_id_required);
}

TEST_CASE("a follower that joins again without a change hears of the present generation") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  const JoinGroupResponse same = bench.join(members[1]);
  CHECK(same.generation_id == 1);
  CHECK(same.members.empty());
  CHECK(bench.group()->state() == State::stable);
}

TEST_CASE("the leader, and a member with new metadata, make the group rebalance") {
  for (const bool as_leader : {true, false}) {
    CAPTURE(as_leader);
    Bench bench;
    const std::vector<Client> members = bench.stable({{}, {}});
    Client one = members[as_leader ? 0 : 1];
    if (!as_leader) one.protocols = {{"range", "new"}};
    one.reason = "topics changed";
    const RequestId join = bench.send_join(one);
    CHECK_FALSE(bench.is_answered(join));
    CHECK(bench.group()->state() == State::preparing_rebalance);
    CHECK(bench.log.have("Preparing to rebalance group g in state PreparingRebalance with old generation 1 (reason: "));
    CHECK(bench.log.have("during Stable; client reason: topics changed)."));
    CHECK(bench.heartbeat(members[as_leader ? 1 : 0]) == ErrorCode::rebalance_in_progress);
    bench.send_join(members[as_leader ? 1 : 0]);
    CHECK(bench.answer_of<JoinGroupResponse>(join).generation_id == 2);
    CHECK(bench.log.have("Stabilized group g generation 2 with 2 members."));
  }
}

TEST_CASE("new metadata while the leader assigns begins the rebalance again") {
  Bench bench;
  std::vector<Client> members = bench.joined({{}, {}});
  const RequestId sync = bench.send_sync(members[1]);
  members[0].protocols = {{"range", "new"}};
  bench.send_join(members[0]);
  CHECK(ErrorCode{bench.answer_of<SyncGroupResponse>(sync).error_code} == ErrorCode::rebalance_in_progress);
  CHECK(bench.group()->state() == State::preparing_rebalance);
}

TEST_CASE("a member that asks twice is answered twice") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  const RequestId first = bench.send_join(members[0]);
  const RequestId second = bench.send_join(members[0]);
  CHECK(error_of(bench.answer_of<JoinGroupResponse>(first)) == ErrorCode::rebalance_in_progress);
  bench.send_join(members[1]);
  CHECK(error_of(bench.answer_of<JoinGroupResponse>(second)) == ErrorCode::none);
}

TEST_CASE("a full group takes no new member and keeps those that it has") {
  Bench bench({.classic_size_max = 2});
  const std::vector<Client> members = bench.stable({{}, {}});
  const JoinGroupResponse refused = bench.join({});
  CHECK(error_of(refused) == ErrorCode::group_max_size_reached);
  CHECK(refused.member_id.empty());
  CHECK(error_of(bench.join(members[1])) == ErrorCode::none);
  const RequestId leader = bench.send_join(members[0]);
  bench.send_join(members[1]);
  CHECK(error_of(bench.answer_of<JoinGroupResponse>(leader)) == ErrorCode::none);
}

TEST_CASE("of a group above a lowered maximum the last to come have to go") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}, {}});
  bench.book.settings.classic_size_max = 2;
  const RequestId first = bench.send_join(members[0]);
  const RequestId second = bench.send_join(members[1]);
  CHECK_FALSE(bench.is_answered(first));
  CHECK(error_of(bench.join(members[2])) == ErrorCode::group_max_size_reached);
  CHECK(bench.answer_of<JoinGroupResponse>(first).generation_id == 2);
  CHECK(bench.answer_of<JoinGroupResponse>(second).generation_id == 2);
  CHECK(bench.group()->members().size() == 2);
}

// --- Static members -------------------------------------------------------------------------------------------------

TEST_CASE("a static member is a member at once, with its instance id in its member id") {
  Bench bench;
  const RequestId join = bench.send_join({.instance = "i"});
  bench.await(join);
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(error_of(joined) == ErrorCode::none);
  CHECK(joined.member_id.view().starts_with("i-"));
  CHECK(joined.members.at(0).group_instance_id == wire::Text("i"));
}

TEST_CASE("a static member that begins anew keeps its assignment without a rebalance") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{.instance = "i"}, {.instance = "j"}});
  const Client old = members[1];
  const JoinGroupResponse again = bench.join({.instance = old.instance});
  CHECK(error_of(again) == ErrorCode::none);
  CHECK(again.generation_id == 1);
  CHECK(again.member_id != old.member);
  CHECK(again.leader == members[0].member);
  CHECK(again.members.empty());
  CHECK_FALSE(again.skip_assignment);

  // The new id is in the log, with the assignment of the old one.
  REQUIRE(bench.book.records.size() == 1);
  messages::GroupMetadataValue value;
  REQUIRE(decode_value(*bench.book.records[0].value, value));
  const auto stored =
      std::ranges::find(value.members, again.member_id, &messages::GroupMetadataValue::MemberMetadata::member_id);
  REQUIRE(stored != value.members.end());
  CHECK(as_text(stored->assignment.view()) == "1");

  Client renewed = old;
  renewed.member = again.member_id.str();
  CHECK(as_text(bench.sync(renewed).assignment.view()) == "1");
  CHECK(bench.heartbeat(renewed) == ErrorCode::none);
  CHECK(bench.heartbeat(old) == ErrorCode::fenced_instance_id);
  CHECK(error_of(bench.join(old)) == ErrorCode::fenced_instance_id);
  CHECK(ErrorCode{bench.sync(old).error_code} == ErrorCode::fenced_instance_id);
  CHECK(bench.log.have("is fenced by existing memberId="));
}

TEST_CASE("a static leader that begins anew is told to assign nothing") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{.instance = "i"}, {.instance = "j"}});
  const JoinGroupResponse again = bench.join({.instance = members[0].instance});
  CHECK(again.leader == again.member_id);
  CHECK(again.skip_assignment);
  CHECK(again.members.size() == 2);
  // Before version 9 it hears of a leader that is no more, and does not take itself for one.
  const JoinGroupResponse older = bench.join({.instance = members[0].instance, .version = 8});
  CHECK(older.leader == again.member_id);
  CHECK(older.member_id != older.leader);
  CHECK(older.members.empty());
  CHECK_FALSE(older.skip_assignment);
  CHECK(bench.group()->is_leader(older.member_id.view()));
}

TEST_CASE("a static member that changes the vote makes the group rebalance") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{.instance = "i", .protocols = {{"range", ""}, {"sticky", ""}}}});
  const RequestId join = bench.send_join({.instance = "i", .protocols = {{"sticky", ""}, {"range", ""}}});
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(joined.generation_id == 2);
  CHECK(joined.protocol_name == wire::Text("sticky"));
  CHECK(bench.log.have("Group's selectedProtocol will change because static member"));
}

TEST_CASE("a static member that begins anew while the leader assigns makes the group rebalance") {
  Bench bench;
  const std::vector<Client> members = bench.joined({{.instance = "i"}, {.instance = "j"}});
  const RequestId waiting = bench.send_sync(members[1]);
  const RequestId join = bench.send_join({.instance = members[1].instance});
  CHECK(ErrorCode{bench.answer_of<SyncGroupResponse>(waiting).error_code} == ErrorCode::fenced_instance_id);
  CHECK_FALSE(bench.is_answered(join));
  bench.send_join(members[0]);
  CHECK(bench.answer_of<JoinGroupResponse>(join).generation_id == 2);
}

TEST_CASE("of two processes with one instance id the later one stays") {
  Bench bench;
  const RequestId first = bench.send_join({.instance = "i"});
  const RequestId second = bench.send_join({.instance = "i"});
  const auto fenced = bench.answer_of<JoinGroupResponse>(first);
  CHECK(error_of(fenced) == ErrorCode::fenced_instance_id);
  CHECK(fenced.member_id.view().starts_with("i-"));
  bench.await(second);
  const auto joined = bench.answer_of<JoinGroupResponse>(second);
  CHECK(error_of(joined) == ErrorCode::none);
  CHECK(joined.members.size() == 1);
}

}  // namespace
}  // namespace highwater::group
