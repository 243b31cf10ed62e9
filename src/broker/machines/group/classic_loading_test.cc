#include <doctest/doctest.h>

#include <memory>
#include <set>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/test_classic.h"
#include "common/protocol/messages/group_metadata_key.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using messages::JoinGroupResponse;
using messages::SyncGroupResponse;
using test::Bench;
using test::Client;
using State = ClassicGroup::State;

void replay(Bench& bench, const StateRecord& record) {
  messages::GroupMetadataKey key;
  REQUIRE(decode_key(record.key, key));
  if (!record.value) return bench.groups.replay(key, nullptr);
  messages::GroupMetadataValue value;
  REQUIRE(decode_value(*record.value, value));
  bench.groups.replay(key, &value);
}

// Another coordinator reads what the first one wrote.
void hand_over(Bench& from, Bench& to) {
  for (const StateRecord& record : from.book.records) replay(to, record);
  to.groups.on_loaded(to.now);
}

TEST_CASE("members of a loaded group go on as if nothing had happened") {
  Bench first;
  std::vector<Client> members = first.joined({{}, {.instance = "i"}});
  first.sync(members[0], {{members[0].member, "0"}, {members[1].member, "1"}});

  Bench second;
  hand_over(first, second);
  CHECK(second.group()->record() == first.book.records.back());
  CHECK(second.log.have("Loaded classic group g with 2 members."));
  for (const Client& member : members) CHECK(second.heartbeat(member) == ErrorCode::none);
  CHECK(as_text(second.sync(members[1]).assignment.view()) == "1");
  CHECK(second.join(members[1]).generation_id == 1);
  second.pass_ms(10'000);
  CHECK(second.group()->is_empty());
}

TEST_CASE("a generation that members heard of is given by no later coordinator") {
  Bench first;
  std::vector<Client> members = first.stable({{}, {}});
  first.book.records.clear();
  first.book.write(first.group()->record());

  // Each coordinator dies between the answers to JoinGroup and the assignments of the leader, after many rebalances.
  std::set<std::int32_t> told;
  auto coordinator = std::make_unique<Bench>();
  hand_over(first, *coordinator);
  for (int life = 0; life < 5; ++life) {
    for (int round = 0; round < 250; ++round) {
      members[0].protocols[0].second = std::to_string(round);
      const RequestId leader = coordinator->send_join(members[0]);
      const RequestId other = coordinator->send_join(members[1]);
      const std::int32_t generation = coordinator->answer_of<JoinGroupResponse>(leader).generation_id;
      CHECK(coordinator->answer_of<JoinGroupResponse>(other).generation_id == generation);
      CHECK((told.empty() || generation > *told.rbegin()));
      told.insert(generation);
    }
    auto next = std::make_unique<Bench>();
    std::ranges::move(coordinator->book.records, std::back_inserter(first.book.records));
    hand_over(first, *next);
    CHECK(next->group()->members().size() == 2);
    CHECK_FALSE(told.contains(next->group()->generation()));
    coordinator = std::move(next);
  }
}

TEST_CASE("what a generation without assignments left to nobody is assigned after a loading") {
  Bench first;
  std::vector<Client> members = first.joined({{.instance = "i"}, {}});
  first.sync(members[0], {{members[0].member, "0"}, {members[1].member, "1"}});
  Bench second;
  hand_over(first, second);
  second.leave(members[1]);
  Client late = second.with_id();
  const RequestId told = second.send_join(late);
  second.send_join(members[0]);
  REQUIRE(second.is_answered(told));
  std::ranges::move(second.book.records, std::back_inserter(first.book.records));

  Bench third;
  hand_over(first, third);
  // The leader is another process by now. Without a rebalance it would go on with "0", and nobody would have "1".
  members[0].member.clear();
  const RequestId leader = third.send_join(members[0]);
  CHECK_FALSE(third.is_answered(leader));
  const RequestId other = third.send_join(late);
  CHECK_FALSE(third.answer_of<JoinGroupResponse>(leader).skip_assignment);
  CHECK(third.answer_of<JoinGroupResponse>(other).generation_id > second.group()->generation());
}

TEST_CASE("of the rebalances after a loading only the first costs a record, and keeps who has what") {
  Bench first;
  std::vector<Client> members = first.joined({{}, {}});
  first.sync(members[0], {{members[0].member, "0"}, {members[1].member, "1"}});
  Bench second;
  hand_over(first, second);
  for (const std::size_t records : {1U, 0U}) {
    members[0].protocols[0].second += "x";
    second.send_join(members[0]);
    second.book.records.clear();
    second.send_join(members[1]);
    REQUIRE(second.book.records.size() == records);
    if (records == 0) break;
    Bench third;
    replay(third, second.book.records[0]);
    for (std::size_t i = 0; i < 2; ++i) {
      const auto& assignment = third.group()->find(members[i].member)->assignment;
      CHECK(as_text(ByteView(assignment)) == std::to_string(i));
    }
  }
}

TEST_CASE("an empty group and its generation are loaded, a deleted one is not") {
  Bench first;
  first.leave(first.stable({{}})[0]);
  Bench second;
  hand_over(first, second);
  CHECK(second.group()->is_empty());
  CHECK(second.group()->generation() == 2);
  CHECK(second.group()->protocol_type() == "consumer");

  first.group()->add_tombstones(first.book.records);
  Bench third;
  hand_over(first, third);
  CHECK(third.group() == nullptr);
}

TEST_CASE("a loaded group above a lowered maximum rebalances") {
  Bench first;
  const std::vector<Client> members = first.joined({{}, {}});
  first.sync(members[0], {});
  Bench second({.classic_size_max = 1});
  hand_over(first, second);
  CHECK(second.heartbeat(members[0]) == ErrorCode::rebalance_in_progress);
  CHECK(second.log.have("(size 2) is over capacity 1"));
}

TEST_CASE("records of old versions and of no sense are loaded") {
  messages::GroupMetadataValue value;
  value.protocol_type = "consumer";
  value.generation = INT32_MAX;
  value.protocol.reset();
  value.leader = "nobody";
  auto& member = value.members.emplace_back();
  member.member_id = "a";
  member.session_timeout = 7'000;
  value.members.push_back(value.members[0]);
  for (std::int16_t version = 0; version <= 4; ++version) {
    CAPTURE(version);
    Bench bench;
    replay(bench, state_record(messages::GroupMetadataKey{.group = "g"}, value, version));
    bench.groups.on_loaded(bench.now);
    REQUIRE(bench.group()->members().size() == 1);
    CHECK(bench.group()->rebalance_timeout() == Duration::from_ms(7'000));
    CHECK(bench.group()->describe().members.size() == 1);
    bench.pass_ms(7'000);
    CHECK(bench.group()->is_empty());
  }
}

TEST_CASE("a consumer group becomes a classic one with its members, and rebalances when asked to") {
  for (const bool rebalance : {false, true}) {
    CAPTURE(rebalance);
    Bench bench;
    auto group = std::make_unique<ClassicGroup>(
        "g", ClassicGroup::Start{.state = State::stable, .generation = 7, .protocol_type = consumer_protocol_type});
    group->add({.id = std::string("a"),
                .session_timeout_ms = 10'000,
                .protocols = std::vector<MemberProtocol>{{"range", test::bytes_of("m")}},
                .assignment = test::bytes_of("0")},
               consumer_protocol_type);
    group->choose_protocol();
    bench.groups.adopt(std::move(group), bench.now, rebalance ? std::optional("downgrade") : std::nullopt);
    CHECK(bench.book.records.size() == 1);
    const Client a{.member = "a", .generation = 7};
    CHECK(bench.heartbeat(a) == (rebalance ? ErrorCode::rebalance_in_progress : ErrorCode::none));
    if (!rebalance) CHECK(as_text(bench.sync(a).assignment.view()) == "0");
    bench.pass_ms(10'000);
    CHECK(bench.group()->is_empty());
  }
}

TEST_CASE("a group that becomes a consumer group tells those who wait to join again") {
  Bench bench;
  const std::vector<Client> members = bench.stable({{}, {}});
  const RequestId join = bench.send_join(members[0]);
  bench.groups.release(*bench.group());
  const auto joined = bench.answer_of<JoinGroupResponse>(join);
  CHECK(ErrorCode{joined.error_code} == ErrorCode::rebalance_in_progress);
  CHECK(joined.member_id == members[0].member);
  CHECK(bench.book.timers.next() == Instant::never());

  Bench assigning;
  const std::vector<Client> others = assigning.joined({{}, {}});
  const RequestId sync = assigning.send_sync(others[1]);
  assigning.groups.release(*assigning.group());
  CHECK(ErrorCode{assigning.answer_of<SyncGroupResponse>(sync).error_code} == ErrorCode::rebalance_in_progress);
}

}  // namespace
}  // namespace highwater::group
