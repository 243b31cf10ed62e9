#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "broker/machines/raft/raft.h"

namespace highwater::raft {

namespace {

using api::ErrorCode;

Instant at(std::int64_t ms) { return {ms * 1'000'000}; }

Voter voter(NodeId id) {
  const auto port = static_cast<std::uint16_t>(9000 + id);
  return {{id, Uuid::from_halves(5, static_cast<std::uint64_t>(id))}, {{"CONTROLLER", "127.0.0.1", port}}, 0, 1};
}

// Persists what there is to persist, until nothing is left.
Raft::Output settle(Raft& raft, Instant now) {
  Raft::Output all;
  for (;;) {
    auto next = raft.take_output();
    if (next.to_append.has_value()) all.to_append = next.to_append;
    all.votes.insert(all.votes.end(), next.votes.begin(), next.votes.end());
    all.ends.insert(all.ends.end(), next.ends.begin(), next.ends.end());
    if (!next.to_persist.has_value()) return all;
    raft.on_persisted(*next.to_persist, now);
  }
}

// All voters vote for `raft`, and it leads.
void win(Raft& raft, Instant now) {
  raft.tick(now);
  while (!raft.leads()) {
    const auto output = settle(raft, now);
    for (const VoteAsk& ask : output.votes)
      if (raft.still_asks(ask)) raft.on_vote_answer(ask, {{ErrorCode::none, no_node, raft.epoch()}, true}, now);
  }
  settle(raft, now);
}

// Node 1 leads the only voters there are, and its first record is at offset 0.
Raft leader_of(std::initializer_list<NodeId> ids, std::int16_t kraft_version = 1) {
  RaftStart start;
  start.self = voter(1);
  for (const NodeId id : ids) start.voters.push_back(voter(id));
  start.kraft_version = kraft_version;
  Raft raft = *Raft::create(std::move(start));
  win(raft, ids.size() == 1 ? at(0) : raft.next_deadline());
  raft.on_appended(1);
  raft.on_durable(1);
  return raft;
}

ErrorCode refusal(const Raft::NextVoters& next) { return next.has_value() ? ErrorCode::none : next.error().error; }

}  // namespace

TEST_CASE("a leader takes voters in and lets them go, one at a time, when its own first record is committed") {
  auto raft = leader_of({1, 2});
  CHECK(refusal(raft.voters_with(voter(3))) == ErrorCode::request_timed_out);
  raft.on_fetch(voter(2).key, 1, at(0));
  CHECK(refusal(raft.voters_with(voter(2))) == ErrorCode::duplicate_voter);
  CHECK(refusal(raft.voters_without(voter(3).key)) == ErrorCode::voter_not_found);
  CHECK(refusal(raft.voters_without({2, Uuid::from_halves(9, 9)})) == ErrorCode::voter_not_found);
  auto next = raft.voters_with(voter(3));
  REQUIRE(next.has_value());
  raft.change_voters(*next, at(0));
  raft.on_appended(2);
  raft.on_durable(2);
  CHECK(raft.voters().size() == 3);
  CHECK(refusal(raft.voters_without(voter(2).key)) == ErrorCode::request_timed_out);
  CHECK(raft.committed() == 1);
  raft.on_fetch(voter(3).key, 2, at(0));
  CHECK(raft.committed() == 2);
  CHECK(refusal(raft.voters_without(voter(2).key)) == ErrorCode::none);
}

TEST_CASE("a leader that is elected again changes no voters before its own first record is committed") {
  auto raft = leader_of({1, 2});
  raft.on_fetch(voter(2).key, 1, at(0));
  REQUIRE(refusal(raft.voters_with(voter(3))) == ErrorCode::none);
  raft.on_vote({9, voter(2).key, voter(1).key, {1, 1}, false}, at(0));
  settle(raft, at(0));
  REQUIRE(!raft.leads());
  win(raft, raft.next_deadline());
  raft.on_appended(2);
  raft.on_durable(2);
  // The former leader may have changed the voters in a record that this log lacks and that may still be committed.
  CHECK(refusal(raft.voters_with(voter(3))) == ErrorCode::request_timed_out);
  raft.on_fetch(voter(2).key, 2, at(0));
  CHECK(refusal(raft.voters_with(voter(3))) == ErrorCode::none);
}

TEST_CASE("the refusals speak as Kafka's") {
  const auto only = leader_of({1});
  CHECK(only.voters_with(voter(1)).error().message ==
        "The voter id for ReplicaKey(id=1, directoryId=AAAAAAAAAAUAAAAAAAAAAQ) is already part of the set of voters "
        "[ReplicaKey(id=1, directoryId=AAAAAAAAAAUAAAAAAAAAAQ)].");
  CHECK(only.voters_without(voter(1).key).error().message ==
        "Cannot remove voter ReplicaKey(id=1, directoryId=AAAAAAAAAAUAAAAAAAAAAQ) from the set of voters "
        "[ReplicaKey(id=1, directoryId=AAAAAAAAAAUAAAAAAAAAAQ)]");
  const auto fixed = leader_of({1}, 0);
  CHECK(fixed.voters_with(voter(2)).error().error == ErrorCode::unsupported_version);
  CHECK(fixed.voters_with(voter(2)).error().message ==
        "Cluster doesn't support adding voter because the kraft.version feature is 0");
}

TEST_CASE("an only voter that takes another one in gives it the time to ask, and commits nothing without it") {
  auto raft = leader_of({1});
  CHECK(raft.next_deadline() == Instant::never());
  raft.change_voters(*raft.voters_with(voter(2)), at(60'000));
  raft.on_appended(2);
  raft.on_durable(2);
  CHECK(raft.committed() == 1);
  raft.tick(at(62'000));
  CHECK(raft.leads());
  raft.tick(at(63'000));
  CHECK(!raft.leads());
}

TEST_CASE("a leader that is voted out leads until that is committed, and then makes room") {
  auto raft = leader_of({1, 2, 3});
  raft.on_fetch(voter(2).key, 1, at(0));
  raft.change_voters(*raft.voters_without(voter(1).key), at(0));
  raft.on_appended(2);
  raft.on_durable(2);
  raft.on_fetch(voter(2).key, 2, at(10));
  CHECK(raft.committed() == 1);
  raft.tick(at(10));
  CHECK(raft.leads());
  raft.on_fetch(voter(3).key, 2, at(10));
  CHECK(raft.committed() == 2);
  // Whoever asks before it has left does not hold it back.
  raft.on_fetch(voter(2).key, 2, at(10));
  raft.on_fetch(voter(3).key, 2, at(10));
  CHECK(raft.next_deadline() <= at(10));
  raft.tick(at(10));
  CHECK(raft.role() == Raft::Role::resigned);
  const auto ends = settle(raft, at(10)).ends;
  REQUIRE(ends.size() == 2);
  CHECK(ends[0].successors.size() == 2);
  raft.tick(raft.next_deadline());
  CHECK(raft.fetches());
  CHECK(raft.next_deadline() == Instant::never());
}

TEST_CASE("who comes back under the id of a former voter begins with nothing") {
  auto raft = leader_of({1, 2, 3});
  raft.on_fetch(voter(2).key, 1, at(0));
  raft.on_fetch(voter(3).key, 1, at(0));
  raft.on_appended(10);
  raft.on_durable(10);
  raft.on_fetch(voter(3).key, 10, at(0));
  raft.change_voters(*raft.voters_without(voter(3).key), at(0));
  raft.on_appended(11);
  raft.on_durable(11);
  raft.on_fetch(voter(2).key, 11, at(0));
  REQUIRE(raft.committed() == 11);
  Voter other = voter(3);
  other.key.directory = Uuid::from_halves(7, 7);
  raft.change_voters(*raft.voters_with(other), at(0));
  raft.on_appended(12);
  raft.on_durable(12);
  CHECK(raft.committed() == 11);
  raft.on_fetch(voter(3).key, 12, at(0));
  CHECK(raft.committed() == 11);
  raft.on_fetch(other.key, 12, at(0));
  CHECK(raft.committed() == 12);
}

TEST_CASE("a voter of a static quorum says what it is, and then kraft.version can rise") {
  auto raft = leader_of({1, 2}, 0);
  raft.on_fetch(voter(2).key, 1, at(0));
  CHECK(!raft.can_raise_kraft_version(1));
  CHECK(raft.hear_of_voter(voter(3), at(0))->error == ErrorCode::voter_not_found);
  CHECK(!raft.hear_of_voter(voter(2), at(0)).has_value());
  REQUIRE(raft.can_raise_kraft_version(1));
  CHECK(raft.raise_kraft_version(1).voters == Voters{voter(1), voter(2)});
}

TEST_CASE("a follower wishes to be known as it is, and to vote when it may join by itself") {
  RaftStart start;
  start.self = voter(1);
  start.voters = {voter(1), voter(2), voter(3)};
  start.kraft_version = 1;
  start.voters_in_log = true;
  const auto wish_of = [](RaftStart of, bool joins) {
    of.joins_by_itself = joins;
    auto raft = *Raft::create(std::move(of));
    FetchAnswer answer;
    answer.leader = 2;
    answer.epoch = 3;
    REQUIRE(raft.on_fetch_answer(answer, at(0)).has_value());
    return raft.vote_wish();
  };
  CHECK(wish_of(start, true) == Raft::VoteWish::none);
  start.self.endpoints[0].port = 1;
  CHECK(wish_of(start, false) == Raft::VoteWish::update);
  start.self.key.directory = Uuid::from_halves(9, 9);
  CHECK(wish_of(start, false) == Raft::VoteWish::none);
  CHECK(wish_of(start, true) == Raft::VoteWish::remove_former);
  start.voters.erase(start.voters.begin());
  CHECK(wish_of(start, true) == Raft::VoteWish::join);
  start.kraft_version = 0;
  CHECK(wish_of(start, true) == Raft::VoteWish::none);
}

TEST_CASE("an initial voter with a new directory starts without a vote, if it can replace its former self") {
  RaftStart start;
  start.self = voter(1);
  start.self.key.directory = Uuid::from_halves(9, 9);
  start.voters = {voter(1), voter(2), voter(3)};
  start.kraft_version = 1;
  CHECK(!Raft::create(start).has_value());
  start.joins_by_itself = true;
  const auto raft = Raft::create(start);
  REQUIRE(raft.has_value());
  CHECK(!raft->is_voter());
  CHECK(raft->former_self() == voter(1).key);
  CHECK(raft->next_deadline() == Instant::never());
  // It restarts after the removal of its former self, and before it is added.
  RaftStart halfway = start;
  halfway.found.push_back({5, std::nullopt, Voters{voter(2), voter(3)}});
  halfway.log_end = {6, 1};
  CHECK(Raft::create(halfway).has_value());
  while (start.voters.size() > 1) {
    start.voters.pop_back();
    CHECK(!Raft::create(start).has_value());
  }
}

TEST_CASE("the only voter that is left believes the leader that has just left") {
  RaftStart start;
  start.self = voter(1);
  start.voters = {voter(1), voter(2)};
  start.kraft_version = 1;
  auto raft = *Raft::create(std::move(start));
  FetchAnswer answer;
  answer.leader = 2;
  answer.epoch = 3;
  REQUIRE(raft.on_fetch_answer(answer, at(0)).has_value());
  raft.on_voters({5, std::nullopt, Voters{voter(1)}});
  raft.on_log_end({6, 3});
  CHECK(raft.on_end({3, 2, {}, {voter(1).key}}, at(100)).error == ErrorCode::none);
  raft.tick(at(100));
  settle(raft, at(100));
  CHECK(raft.leads());
  // Nobody else votes now.
  CHECK(raft.on_vote({9, voter(2).key, {}, {99, 8}, false}, at(200)).error == ErrorCode::inconsistent_voter_set);
}

TEST_CASE("each event is checked: a second voter change, a log of a later epoch") {
  static std::string reported;
  const auto handler =
      std::exchange(violation_handler, [](Violation violation, const char*, int) { reported = violation; });
  CHECK((handler != nullptr));
  Raft raft = leader_of({1});
  raft.change_voters({voter(1), voter(2)}, at(0));
  raft.on_appended(2);
  CHECK(reported == "");
  raft.change_voters({voter(1), voter(2), voter(3)}, at(0));
  CHECK(reported == "the voters changed before the last change or this epoch was committed");
  raft.on_log_end({3, raft.epoch() + 1});
  CHECK(reported == "the log has records of a later epoch");
  violation_handler = handler;
}

}  // namespace highwater::raft
