#include "broker/machines/raft/raft.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace highwater::raft {

namespace {

using api::ErrorCode;

const Uuid directory = Uuid::from_halves(5, 6);

Instant at(std::int64_t ms) { return {ms * 1'000'000}; }

Voter voter(NodeId id, std::uint16_t port) { return {{id, directory}, {{"CONTROLLER", "127.0.0.1", port}}, 0, 1}; }

RaftStart one_voter(std::int16_t kraft_version) {
  RaftStart start;
  start.self = voter(1, 9093);
  start.voters = {start.self};
  start.kraft_version = kraft_version;
  return start;
}

RaftStart one_of_three(NodeId self) {
  RaftStart start;
  for (const NodeId id : {1, 2, 3}) start.voters.push_back(voter(id, 9093));
  start.self = voter(self, 9093);
  start.seed = static_cast<std::uint64_t>(self);
  return start;
}

// Persists what there is to persist, until nothing is left.
Raft::Output settle(Raft& raft, Instant now) {
  Raft::Output all;
  for (;;) {
    auto next = raft.take_output();
    if (next.to_append.has_value()) all.to_append = next.to_append;
    all.votes.insert(all.votes.end(), next.votes.begin(), next.votes.end());
    all.begins.insert(all.begins.end(), next.begins.begin(), next.begins.end());
    all.ends.insert(all.ends.end(), next.ends.begin(), next.ends.end());
    if (!next.to_persist.has_value()) return all;
    all.to_persist = next.to_persist;
    raft.on_persisted(*next.to_persist, now);
  }
}

// Runs the election of an only voter up to the epoch start.
EpochStart elect(Raft& raft) {
  raft.tick(at(0));
  auto output = settle(raft, at(0));
  REQUIRE(output.to_append.has_value());
  return *output.to_append;
}

VoteAnswer yes(const Raft& raft) { return {{ErrorCode::none, no_node, raft.epoch()}, true}; }
VoteAnswer no(const Raft& raft) { return {{ErrorCode::none, no_node, raft.epoch()}, false}; }

// The first of three wins with the vote of the second; the time is returned.
Instant elect_first(Raft& raft) {
  const Instant now = raft.next_deadline();
  raft.tick(now);
  for (int round = 0; round < 2; ++round) {
    auto output = settle(raft, now);
    REQUIRE(output.votes.size() == 2);
    CHECK(output.votes[0].pre_vote == (round == 0));
    raft.on_vote_answer(output.votes[0], yes(raft), now);
  }
  REQUIRE(raft.leads());
  return now;
}

FetchAnswer of_leader(NodeId leader, Epoch epoch, Offset high_watermark) {
  FetchAnswer answer;
  answer.leader = leader;
  answer.epoch = epoch;
  answer.high_watermark = high_watermark;
  return answer;
}

VoteAsk ask_of(NodeId candidate, Epoch epoch, LogEnd end, bool pre_vote) {
  return {epoch, {candidate, directory}, {}, end, pre_vote};
}

}  // namespace

TEST_CASE("a quorum of one votes for itself, persists, leads, and says so in the log") {
  auto raft = *Raft::create(one_voter(1));
  raft.tick(at(0));
  auto output = raft.take_output();
  const ElectionState vote{1, no_node, ReplicaKey{1, directory}};
  CHECK(*output.to_persist == vote);
  CHECK(!raft.leads());
  raft.on_persisted(vote, at(0));
  output = raft.take_output();
  const ElectionState victory{1, 1, std::nullopt};
  CHECK(*output.to_persist == victory);
  CHECK(!output.to_append.has_value());
  raft.on_persisted(victory, at(0));
  output = raft.take_output();
  CHECK(output.to_append->epoch == 1);
  CHECK(output.to_append->granting == std::vector<NodeId>{1});
  CHECK(raft.next_deadline() == Instant::never());
}

TEST_CASE("the first leader writes kraft.version and voters, later ones only when their endpoint changed") {
  auto start = one_voter(1);
  auto first = *Raft::create(start);
  CHECK(elect(first).voter_set.has_value());
  start.voters_in_log = true;
  auto later = *Raft::create(start);
  CHECK(!elect(later).voter_set.has_value());
  start.self = voter(1, 9999);
  auto moved = *Raft::create(start);
  CHECK(elect(moved).voter_set->at(0).endpoints.at(0).port == 9999);
}

TEST_CASE("a static quorum writes neither kraft.version nor voters") {
  auto raft = *Raft::create(one_voter(0));
  CHECK(!elect(raft).voter_set.has_value());
}

TEST_CASE("a leader of a static quorum raises kraft.version once, and what is taken back raises nothing") {
  auto raft = *Raft::create(one_voter(0));
  elect(raft);
  raft.on_appended(1);
  raft.on_durable(1);
  const auto raise = raft.raise_kraft_version(1);
  CHECK(raise.kraft_version == 1);
  CHECK(raise.voters == Voters{voter(1, 9093)});
  CHECK(raft.kraft_version() == 1);
  raft.on_appended(3);
  raft.on_truncated(1);
  CHECK(raft.kraft_version() == 0);
  raft.on_appended(2);
  CHECK(raft.raise_kraft_version(1).voters.size() == 1);
  raft.on_appended(4);
  raft.on_appended(9);
  raft.on_truncated(4);
  CHECK(raft.kraft_version() == 1);
}

TEST_CASE("records of former epochs are committed only with one of the own epoch") {
  auto start = one_voter(1);
  start.log_end = {10, 4};
  auto raft = *Raft::create(start);
  CHECK(elect(raft).epoch == 5);
  raft.on_durable(10);
  CHECK(!raft.high_watermark().has_value());
  raft.on_appended(13);
  raft.on_durable(13);
  CHECK(raft.high_watermark() == 13);
}

TEST_CASE("the epoch rises over quorum-state and over the log, whichever is newer") {
  auto start = one_voter(1);
  start.election = {7, 1, std::nullopt};
  start.log_end.epoch = 3;
  auto by_state = *Raft::create(start);
  CHECK(elect(by_state).epoch == 8);
  start.log_end.epoch = 9;
  auto by_log = *Raft::create(start);
  CHECK(elect(by_log).epoch == 10);
}

TEST_CASE("a controller that is no voter follows, but not with the directory of another one") {
  auto start = one_voter(1);
  start.voters = {voter(2, 1)};
  CHECK(Raft::create(start)->next_deadline() == Instant::never());
  start.voters = {voter(1, 1)};
  start.voters[0].key.directory = Uuid::from_halves(9, 9);
  CHECK(!Raft::create(start).has_value());
  start.kraft_version = 0;
  CHECK(Raft::create(start).has_value());
}

TEST_CASE("an only voter is not deposed by a stranger") {
  auto raft = *Raft::create(one_voter(1));
  elect(raft);
  CHECK(raft.on_vote(ask_of(2, 9, {99, 8}, false), at(0)).error == ErrorCode::inconsistent_voter_set);
  CHECK(raft.on_begin({9, 2, {}}, at(0)).error == ErrorCode::inconsistent_voter_set);
  CHECK(raft.on_end({0, 2, {}, {}}, at(0)).error == ErrorCode::fenced_leader_epoch);
  CHECK(raft.leads());
}

TEST_CASE("what did not fit is taken back down to what is committed, and the high watermark goes on from there") {
  auto raft = *Raft::create(one_voter(1));
  elect(raft);
  raft.on_appended(3);
  raft.on_durable(3);
  raft.on_appended(10);
  raft.on_truncated(3);
  raft.on_appended(5);
  raft.on_durable(5);
  CHECK(raft.high_watermark() == 5);
}

TEST_CASE("one of three asks whether it would be elected before it opens an epoch") {
  auto raft = *Raft::create(one_of_three(1));
  CHECK(raft.next_deadline() >= at(1000));
  const Instant now = raft.next_deadline();
  raft.tick(now);
  const auto asked = settle(raft, now);
  CHECK(!asked.to_persist.has_value());
  CHECK(raft.epoch() == 0);
  raft.on_vote_answer(asked.votes.at(0), no(raft), now);
  raft.on_vote_answer(asked.votes.at(1), no(raft), now);
  CHECK(raft.role() == Raft::Role::unattached);
  CHECK(raft.epoch() == 0);
}

TEST_CASE("the high watermark is what a majority has on its disks, past the first record of the epoch") {
  auto start = one_of_three(1);
  start.log_end = {10, 4};
  auto raft = *Raft::create(start);
  const Instant now = elect_first(raft);
  REQUIRE(settle(raft, now).to_append.has_value());
  raft.on_appended(11);
  raft.on_durable(11);
  raft.on_fetch({2, directory}, 10, now);
  CHECK(!raft.high_watermark().has_value());
  raft.on_fetch({2, directory}, 11, now);
  CHECK(raft.high_watermark() == 11);
  raft.on_appended(20);
  raft.on_fetch({2, directory}, 20, now);
  raft.on_fetch({3, directory}, 15, now);
  CHECK(raft.high_watermark() == 15);
  raft.on_durable(20);
  CHECK(raft.high_watermark() == 20);
}

TEST_CASE("a new leader tells no watermark before a record of its own epoch is committed") {
  auto start = one_of_three(1);
  start.log_end = {10, 4};
  start.committed = 5;
  auto raft = *Raft::create(start);
  CHECK(raft.told_watermark() == 5);
  const Instant now = elect_first(raft);
  REQUIRE(settle(raft, now).to_append.has_value());
  raft.on_appended(11);
  raft.on_durable(11);
  CHECK_FALSE(raft.told_watermark().has_value());
  CHECK(raft.committed() == 5);
  raft.on_fetch({2, directory}, 11, now);
  CHECK(raft.told_watermark() == 11);
}

TEST_CASE("a leader that no majority asks steps back, names who has most, and does not lead that epoch again") {
  auto raft = *Raft::create(one_of_three(1));
  const Instant now = elect_first(raft);
  CHECK(settle(raft, now).begins.size() == 2);
  raft.on_appended(1);
  raft.on_fetch({3, directory}, 1, now);
  while (raft.leads()) raft.tick(raft.next_deadline());
  const auto ends = settle(raft, now).ends;
  REQUIRE(ends.size() == 2);
  CHECK(ends[0].successors.at(0).id == 3);
  const Epoch led = raft.epoch();
  CHECK(!raft.on_vote(ask_of(2, led, {5, led - 1}, false), now).granted);
  raft.tick(raft.next_deadline());
  CHECK(raft.epoch() == led + 1);
  CHECK(raft.role() == Raft::Role::unattached);
}

TEST_CASE("a vote is given once in an epoch, and only to a log that has everything") {
  auto start = one_of_three(1);
  start.log_end = {10, 4};
  start.election = {4, no_node, std::nullopt};
  auto raft = *Raft::create(start);
  CHECK(!raft.on_vote(ask_of(2, 5, {9, 4}, false), at(0)).granted);
  CHECK(!raft.on_vote(ask_of(2, 5, {90, 3}, false), at(0)).granted);
  CHECK(raft.on_vote(ask_of(2, 5, {10, 4}, false), at(0)).granted);
  CHECK(raft.take_output().to_persist->voted->id == 2);
  CHECK(!raft.on_vote(ask_of(3, 5, {99, 4}, false), at(0)).granted);
  CHECK(raft.on_vote(ask_of(2, 5, {10, 4}, false), at(0)).granted);
  CHECK(raft.on_vote(ask_of(3, 4, {99, 3}, false), at(0)).error == ErrorCode::fenced_leader_epoch);
}

TEST_CASE("who hears from the leader wants no other one, until its connection breaks") {
  auto raft = *Raft::create(one_of_three(1));
  REQUIRE(raft.on_fetch_answer(of_leader(2, 3, 0), at(0)).has_value());
  CHECK(raft.leader() == 2);
  CHECK(!raft.on_vote(ask_of(3, 3, {5, 3}, true), at(10)).granted);
  raft.lose_leader(Raft::Loss::hang_up, at(20));
  CHECK(raft.on_vote(ask_of(3, 3, {5, 3}, true), at(30)).granted);
  CHECK(raft.epoch() == 3);
  CHECK(raft.next_deadline() < at(1000));
}

TEST_CASE("the first successor stands at once, the others later") {
  for (const NodeId self : {1, 3}) {
    auto raft = *Raft::create(one_of_three(self));
    REQUIRE(raft.on_fetch_answer(of_leader(2, 3, 0), at(0)).has_value());
    raft.on_end({3, 2, {}, {{1, directory}, {3, directory}}}, at(100));
    CHECK((raft.next_deadline() == at(100)) == (self == 1));
    CHECK(raft.next_deadline() < at(1500));
  }
}

TEST_CASE("a follower learns who leads from whoever answers") {
  RaftStart start = one_of_three(1);
  start.may_vote = false;
  auto raft = *Raft::create(start);
  CHECK(raft.next_deadline() == Instant::never());
  FetchAnswer refusal = of_leader(no_node, 0, no_offset);
  refusal.error = ErrorCode::not_leader_or_follower;
  CHECK(raft.on_fetch_answer(refusal, at(0))->step == Raft::Step::look_for_leader);
  refusal.leader = 3;
  refusal.epoch = 7;
  CHECK(raft.on_fetch_answer(refusal, at(0))->step == Raft::Step::ask_again);
  CHECK(raft.next_fetch().epoch == 7);
  CHECK(raft.leader_in_reach() == 3);
  CHECK(raft.on_fetch_answer(refusal, at(0))->step == Raft::Step::look_for_leader);
  raft.lose_leader(Raft::Loss::silence, at(0));
  CHECK(raft.leader_in_reach() == no_node);
  CHECK(raft.on_fetch_answer(refusal, at(0))->step == Raft::Step::ask_again);
}

TEST_CASE("a follower cuts where the logs part, but never what was committed") {
  RaftStart start = one_of_three(1);
  start.log_end = {20, 2};
  auto raft = *Raft::create(start);
  REQUIRE(raft.on_fetch_answer(of_leader(2, 3, 12), at(0)).has_value());
  CHECK(raft.high_watermark() == 12);
  FetchAnswer parted = of_leader(2, 3, 12);
  parted.diverging = LogEnd{15, 1};
  const auto verdict = raft.on_fetch_answer(parted, at(0));
  CHECK(verdict->step == Raft::Step::cut);
  CHECK(verdict->to == LogEnd{15, 1});
  parted.diverging = LogEnd{11, 1};
  CHECK(!raft.on_fetch_answer(parted, at(0)).has_value());
}

TEST_CASE("a snapshot is committed as a whole, and an older watermark takes nothing back") {
  auto raft = *Raft::create(one_of_three(1));
  FetchAnswer offer = of_leader(2, 3, 90);
  offer.snapshot = LogEnd{50, 2};
  CHECK(raft.on_fetch_answer(offer, at(0))->step == Raft::Step::snapshot);
  CHECK(!raft.high_watermark().has_value());
  raft.on_snapshot({50, 2}, std::nullopt);
  CHECK(raft.high_watermark() == 50);
  REQUIRE(raft.on_fetch_answer(of_leader(2, 3, 40), at(0)).has_value());
  CHECK(raft.high_watermark() == 50);
}

TEST_CASE("voters that were read from the log are forgotten with their records") {
  RaftStart start = one_of_three(1);
  start.log_end = {10, 1};
  auto raft = *Raft::create(start);
  raft.on_voters({12, std::nullopt, Voters{voter(1, 9093), voter(2, 9093)}});
  raft.on_log_end({13, 1});
  CHECK(raft.voters().size() == 2);
  CHECK(raft.voters_at(12).size() == 3);
  CHECK(raft.voters_at(13).size() == 2);
  raft.on_log_end({12, 1});
  CHECK(raft.voters().size() == 3);
}

TEST_CASE("voters at the end of the log that a restart reads are forgotten with their records as well") {
  RaftStart start = one_of_three(1);
  start.log_end = {10, 1};
  start.found = {{8, 1, Voters{voter(1, 9093), voter(2, 9093)}}};
  auto raft = *Raft::create(start);
  CHECK(raft.kraft_version() == 1);
  CHECK(raft.voters().size() == 2);
  raft.on_log_end({8, 1});
  CHECK(raft.kraft_version() == 0);
  CHECK(raft.voters().size() == 3);
  elect_first(raft);
  CHECK(raft.kraft_version() == 0);
}

TEST_CASE("a snapshot that ends below what this log has of the committed is refused") {
  RaftStart start = one_of_three(1);
  start.log_end = {20, 2};
  auto raft = *Raft::create(start);
  REQUIRE(raft.on_fetch_answer(of_leader(2, 3, 12), at(0)).has_value());
  FetchAnswer offer = of_leader(2, 3, 12);
  offer.snapshot = LogEnd{11, 2};
  CHECK(!raft.on_fetch_answer(offer, at(0)).has_value());
  offer.snapshot = LogEnd{12, 2};
  CHECK(raft.on_fetch_answer(offer, at(0))->step == Raft::Step::snapshot);
  // More is committed than this log has, and the leader no longer has all of what is missing.
  REQUIRE(raft.on_fetch_answer(of_leader(2, 3, 90), at(0)).has_value());
  offer.snapshot = LogEnd{50, 2};
  CHECK(raft.on_fetch_answer(offer, at(0))->step == Raft::Step::snapshot);
}

TEST_CASE("a vote that was remembered without a directory is the same vote when it is asked for again") {
  RaftStart start = one_of_three(1);
  start.election = {5, no_node, ReplicaKey{2, {}}};
  auto raft = *Raft::create(start);
  CHECK(raft.on_vote(ask_of(2, 5, {0, 0}, false), at(0)).granted);
  CHECK(!raft.on_vote(ask_of(3, 5, {0, 0}, false), at(0)).granted);
  start.election.voted->directory = Uuid::from_halves(9, 9);
  auto exact = *Raft::create(start);
  CHECK(!exact.on_vote(ask_of(2, 5, {0, 0}, false), at(0)).granted);
}

TEST_CASE("a new leader that means another voter of the same id is told so, and followed") {
  auto raft = *Raft::create(one_of_three(1));
  const Uuid other = Uuid::from_halves(9, 9);
  CHECK(raft.on_begin({3, 2, {1, other}}, at(0)).error == ErrorCode::invalid_voter_key);
  CHECK(raft.leader() == 2);
  CHECK(raft.on_begin({3, 2, {1, directory}}, at(0)).error == ErrorCode::none);
  CHECK(raft.on_begin({3, 2, {1, {}}}, at(0)).error == ErrorCode::none);
  CHECK(raft.on_begin({3, 2, {}}, at(0)).error == ErrorCode::none);
  // As a successor too it is another one.
  raft.on_end({3, 2, {}, {{1, other}, {3, directory}}}, at(100));
  CHECK(raft.next_deadline() > at(100));
  raft.on_end({3, 2, {}, {{1, {}}, {3, directory}}}, at(100));
  CHECK(raft.next_deadline() == at(100));
}

}  // namespace highwater::raft
