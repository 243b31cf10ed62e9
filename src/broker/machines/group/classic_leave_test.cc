#include <doctest/doctest.h>

#include "broker/machines/group/test_classic.h"

namespace highwater::group {
namespace {

using messages::JoinGroupResponse;
using messages::SyncGroupResponse;
using test::Bench;
using test::Client;
using MemberIdentity = messages::LeaveGroupRequest::MemberIdentity;
using State = ClassicGroup::State;

MemberIdentity who(std::string_view member, std::optional<std::string_view> instance = {}) {
  MemberIdentity identity;
  identity.member_id = member;
  if (instance) identity.group_instance_id = *instance;
  return identity;
}

std::vector<ErrorCode> errors_of(const messages::LeaveGroupResponse& answer) {
  std::vector<ErrorCode> errors;
  for (const auto& member : answer.members) errors.push_back(ErrorCode{member.error_code});
  return errors;
}

TEST_CASE("a member leaves, and the others rebalance") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  CHECK(bench.leave(members[0]) == ErrorCode::none);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::unknown_member_id);
  CHECK(bench.heartbeat(members[1]) == ErrorCode::rebalance_in_progress);
  CHECK(bench.log.have("[Group g] Member " + members[0].member +
                       " has left group through explicit `LeaveGroup` request; "
                       "client reason: not provided"));
  CHECK(bench.log.have("(reason: explicit `LeaveGroup` request for (" + members[0].member + ") members.)."));
  const RequestId join = bench.send_join(members[1]);
  CHECK(bench.answer_of<JoinGroupResponse>(join).leader == members[1].member);
}

TEST_CASE("of several members that leave each has its own answer") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {.instance = "i"}, {.instance = "j"}, {.instance = "k"}});
  const Client waiting = bench.with_id();
  const auto answer = bench.leave({who("", "i"), who("", "x"), who(""), who("x"), who(members[2].member, "k"),
                                   who(members[2].member, "j"), who(members[0].member), who(waiting.member)});
  CHECK(errors_of(answer) == std::vector{ErrorCode::none, ErrorCode::unknown_member_id, ErrorCode::unknown_member_id,
                                         ErrorCode::unknown_member_id, ErrorCode::fenced_instance_id, ErrorCode::none,
                                         ErrorCode::none, ErrorCode::none});
  CHECK(answer.members[0].member_id.empty());
  CHECK(answer.members[0].group_instance_id == wire::Text("i"));
  CHECK(bench.group()->members().size() == 1);
  CHECK(bench.group()->state() == State::preparing_rebalance);
}

TEST_CASE("nobody leaves a group that does not exist") {
  Bench bench;
  CHECK(errors_of(bench.leave({who("a"), who("", "i")})) ==
        std::vector{ErrorCode::unknown_member_id, ErrorCode::unknown_member_id});
  CHECK(bench.leave(std::vector<MemberIdentity>{}).members.empty());
}

TEST_CASE("a leave that nobody is meant by disturbs nobody") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}});
  bench.leave({who("x")});
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);
}

TEST_CASE("the last one that a rebalance waits for may leave instead") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  const RequestId join = bench.send_join(members[0]);
  CHECK(bench.leave(members[1]) == ErrorCode::none);
  CHECK(bench.answer_of<JoinGroupResponse>(join).generation_id == 2);
}

TEST_CASE("what waits for a member that is sent away is answered") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {.instance = "i"}, {}});
  const RequestId join =
      bench.send_join({.member = members[1].member, .instance = "i", .protocols = {{"range", "new"}}});
  bench.leave({who("", "i")});
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(ErrorCode{joined.error_code} == ErrorCode::unknown_member_id);
  CHECK(joined.member_id.empty());

  Bench assigning;
  const std::vector<Client> others = assigning.joined({{}, {.instance = "i"}});
  const RequestId sync = assigning.send_sync(others[1]);
  assigning.leave({who("", "i")});
  CHECK(ErrorCode{assigning.answer_of<SyncGroupResponse>(sync).error_code} == ErrorCode::unknown_member_id);
}

}  // namespace
}  // namespace highwater::group
