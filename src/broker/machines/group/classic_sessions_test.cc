#include <doctest/doctest.h>

#include "broker/machines/group/test_classic.h"

namespace highwater::group {
namespace {

using messages::JoinGroupResponse;
using messages::SyncGroupResponse;
using test::Bench;
using test::Client;
using State = ClassicGroup::State;

TEST_CASE("heartbeats keep a member, silence removes it") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  bench.pass_ms(9'999);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);
  bench.pass_ms(1);
  CHECK(bench.group()->members().size() == 1);
  for (int i = 0; i < 5; ++i) {
    CHECK(bench.heartbeat(members[0]) == ErrorCode::rebalance_in_progress);
    bench.pass_ms(9'999);
  }
  CHECK(bench.log.have("Member " + members[1].member + " in group g has failed, removing it from the group."));
  CHECK(bench.log.have("(reason: removing member " + members[1].member + " on heartbeat expiration.)."));
  CHECK(bench.heartbeat(members[1]) == ErrorCode::unknown_member_id);
}

TEST_CASE("a heartbeat that does not fit the group is refused") {
  Bench bench;
  CHECK(bench.heartbeat({.member = "x"}) == ErrorCode::unknown_member_id);
  const std::vector<Client> members = bench.joined({{.instance = "i"}});
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);  // while the leader assigns
  Client one = members[0];
  one.generation = 0;
  CHECK(bench.heartbeat(one) == ErrorCode::illegal_generation);
  one = members[0];
  one.member = "x";
  CHECK(bench.heartbeat(one) == ErrorCode::fenced_instance_id);
  one.instance.reset();
  CHECK(bench.heartbeat(one) == ErrorCode::unknown_member_id);
}

TEST_CASE("a heartbeat with an id that has not joined is refused") {
  Bench bench;
  Client client = bench.with_id();
  client.generation = 0;
  CHECK(bench.heartbeat(client) == ErrorCode::unknown_member_id);
}

TEST_CASE("members that wait for the others need no heartbeats") {
  Bench bench;
  const Client brief{.session_ms = 6'000, .rebalance_ms = 100'000};
  const Client patient{.session_ms = 100'000, .rebalance_ms = 100'000};
  std::vector<Client> members = bench.stable({brief, patient});
  const RequestId join = bench.send_join(members[0]);
  bench.pass_ms(50'000);
  bench.send_join(members[1]);
  members[0].generation = bench.answer_of<JoinGroupResponse>(join).generation_id;
  CHECK(members[0].generation == 2);

  members[1].generation = 2;
  std::vector<Client> turned = {members[1], members[0]};
  if (!bench.group()->is_leader(members[1].member)) std::swap(turned[0], turned[1]);
  const RequestId waiting = bench.send_sync(turned[1]);
  bench.pass_ms(5'000);
  bench.sync(turned[0], {});
  CHECK(ErrorCode{bench.answer_of<SyncGroupResponse>(waiting).error_code} == ErrorCode::none);
  bench.pass_ms(5'999);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);
  bench.pass_ms(6'000);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::unknown_member_id);
}

TEST_CASE("a new member has to join again when the others let it wait for long") {
  Bench bench({.new_member_join_timeout = Duration::from_ms(30'000)});
  const std::vector<Client> members = bench.stable({{.session_ms = 100'000, .rebalance_ms = 200'000}});
  const RequestId join = bench.send_join({.version = 3});
  bench.pass_ms(30'000);
  const auto answer = bench.answer_of<JoinGroupResponse>(join);
  CHECK(ErrorCode{answer.error_code} == ErrorCode::unknown_member_id);
  CHECK(answer.member_id.empty());
  CHECK(bench.group()->members().size() == 1);
}

TEST_CASE("a commit prolongs the session, but not while the leader assigns") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}});
  bench.pass_ms(9'000);
  bench.groups.on_commit(*bench.group(), members[0].member, bench.now);
  bench.groups.on_commit(*bench.group(), "", bench.now);
  bench.pass_ms(9'000);
  CHECK(bench.heartbeat(members[0]) == ErrorCode::none);

  Bench waiting;
  const std::vector<Client> joined = waiting.joined({{}});
  waiting.pass_ms(9'000);
  waiting.groups.on_commit(*waiting.group(), joined[0].member, waiting.now);
  waiting.pass_ms(1'000);
  CHECK(waiting.group()->is_empty());
}

}  // namespace
}  // namespace highwater::group
