#include "broker/machines/replica/leader.h"

#include <doctest/doctest.h>

#include <string_view>

#include "broker/machines/replica/follower_update.h"

namespace highwater::replica {
namespace {

constexpr Duration lag_max = Duration::from_seconds(30);

Instant at(std::int64_t ms) { return Instant() + Duration::from_ms(ms); }

Leader::Start alone() { return {.self = 1, .members = {0, {1}, {1}}, .now = at(0)}; }

Leader::Start of_three() {
  return {.self = 1, .members = {0, {1, 2, 3}, {1, 2, 3}}, .min_in_sync = 2, .now = at(0), .lag_max = lag_max};
}

const Brokers& all_alive() {
  static const Brokers brokers{{1, {10, true}}, {2, {20, true}}, {3, {30, true}}, {4, {40, true}}};
  return brokers;
}

// A leader whose log is committed as soon as it is readable, and whose metadata gets a new epoch with each change.
struct Led {
  explicit Led(const Leader::Start& start) : leader(start, all_alive()) {}

  void grow(Offset end, std::int64_t ms = 0) { leader.on_local_ends({end, end}, at(ms)); }
  void change(std::vector<NodeId> replicas, std::vector<NodeId> in_sync, std::int64_t ms = 0) {
    leader.on_members({leader.in_sync().partition_epoch() + 1, std::move(replicas), std::move(in_sync)}, at(ms));
  }
  void fetch(NodeId follower, Offset from, std::int64_t ms = 0) {
    leader.on_follower_fetch({.follower = follower, .next_wanted = from, .at = at(ms)});
  }
  // The nodes of the set that the controller is to be asked for since the last call; empty: it is not asked.
  std::vector<NodeId> wished() {
    std::vector<NodeId> nodes;
    const auto wish = leader.take_output().wish;
    if (wish.has_value())
      for (const InSyncWish::Member& member : wish->in_sync) nodes.push_back(member.node);
    return nodes;
  }
  void answer(InSyncAnswer::Kind kind, std::vector<NodeId> in_sync = {}, std::int64_t ms = 0) {
    const std::int32_t epoch = leader.in_sync().partition_epoch();
    const bool accepted = kind == InSyncAnswer::Kind::accepted;
    leader.on_in_sync_answer({kind, epoch, accepted ? epoch + 1 : -1, std::move(in_sync)}, at(ms));
  }

  Leader leader;
};

TEST_CASE("an append outlasts the removal of a follower, and needs a fetch in the new epoch") {
  Led led(of_three());
  led.grow(5);
  led.leader.wait(7, 5, Need::in_sync);
  led.fetch(2, 5);
  led.leader.on_next_epoch({1, {1, 2}, {1, 2}}, 5, at(0));
  CHECK(led.leader.take_output().answers.empty());
  led.fetch(2, 5);
  CHECK(led.leader.take_output().answers == std::vector<Answered>{{7, Answer::acknowledged}});
}

TEST_CASE("the only replica commits what its own log has committed") {
  Led led(alone());
  Leader& leader = led.leader;
  leader.wait(7, 5, Need::in_sync);
  led.grow(4);
  Leader::Output first = leader.take_output();
  CHECK(first.high_watermark == 4);
  CHECK(first.answers.empty());
  led.grow(5);
  Leader::Output second = leader.take_output();
  CHECK(second.high_watermark == 5);
  CHECK(second.answers == std::vector<Answered>{{7, Answer::acknowledged}});
  CHECK(leader.waiting() == 0);
}

TEST_CASE("while local acks are withheld, acks=1 waits for the high watermark or for the permission") {
  Led led(of_three());
  Leader& leader = led.leader;
  leader.set_local_acks(LocalAcks::withheld);
  leader.wait(1, 5, Need::local);
  leader.wait(2, 6, Need::local);
  led.grow(6);
  led.fetch(2, 6);
  CHECK(leader.take_output().answers.empty());
  led.fetch(3, 5);
  CHECK(leader.take_output().answers == std::vector<Answered>{{1, Answer::acknowledged}});
  leader.set_local_acks(LocalAcks::allowed);
  CHECK(leader.take_output().answers == std::vector<Answered>{{2, Answer::acknowledged}});
}

TEST_CASE("a follower that has left the in-sync set and repeats its last fetch holds up nothing") {
  Led led(of_three());
  led.fetch(3, 0);
  led.grow(5);
  led.fetch(2, 5);
  led.change({1, 2, 3}, {1, 2});
  led.fetch(3, 0, 1000);
  led.grow(6, 1000);
  led.fetch(2, 6, 1000);
  CHECK(led.leader.high_watermark() == 6);
}

TEST_CASE("leader keeps the ack until the slowest in-sync follower reaches the offset") {
  Led led(of_three());
  Leader& leader = led.leader;
  leader.wait(1, 5, Need::in_sync);
  leader.wait(2, 5, Need::local);
  led.grow(5);
  led.fetch(2, 5);
  led.fetch(3, 4);
  Leader::Output output = leader.take_output();
  CHECK(output.high_watermark == 4);
  CHECK(output.answers == std::vector<Answered>{{2, Answer::acknowledged}});
  led.fetch(3, 5);
  CHECK(leader.take_output().answers == std::vector<Answered>{{1, Answer::acknowledged}});
}

TEST_CASE("an update may wait only if it is a high watermark that the next leader would reach by itself") {
  Led led(of_three());
  led.grow(10);
  led.fetch(2, 10);
  CHECK(update_for(led.leader, 2, 0, 2) == Update::none);
  led.fetch(3, 10);
  CHECK(update_for(led.leader, 2, 0, 2) == Update::deferrable);
  CHECK(update_for(led.leader, 2, 4, 2) == Update::urgent);
  led.change({1, 2, 3}, {1, 2});
  CHECK(update_for(led.leader, 2, 0, 2) == Update::urgent);
  CHECK(update_for(led.leader, 2, 0, 1) == Update::deferrable);
  CHECK(update_for(led.leader, 3, 0, 1) == Update::urgent);
  led.leader.on_told(2, {.high_watermark = 10, .log_start = 4});
  CHECK(update_for(led.leader, 2, 4, 2) == Update::none);
}

TEST_CASE("a shrunk in-sync set lets the watermark pass the one that left") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.grow(5);
  led.fetch(2, 5);
  CHECK_FALSE(leader.take_output().high_watermark.has_value());
  led.change({1, 2, 3}, {1, 2});
  CHECK(leader.take_output().high_watermark == 5);
}

TEST_CASE("the watermark stands still while too few replicas are in sync") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.change({1, 2, 3}, {1});
  CHECK_FALSE(leader.enough_in_sync());
  led.grow(5);
  CHECK(leader.high_watermark() == 0);
  led.fetch(2, 5);
  led.change({1, 2, 3}, {1, 2});
  CHECK(leader.high_watermark() == 5);
}

TEST_CASE("the minimum of in-sync replicas is never above the number of replicas") {
  Leader::Start start = alone();
  start.min_in_sync = 3;
  Led led(start);
  Leader& leader = led.leader;
  CHECK(leader.enough_in_sync());
}

TEST_CASE("the watermark never moves back when a lagging replica joins") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.change({1, 2, 3}, {1, 2});
  led.grow(9);
  led.fetch(2, 9);
  CHECK(leader.high_watermark() == 9);
  led.change({1, 2, 3}, {1, 2, 3});
  led.fetch(3, 4);
  CHECK(leader.high_watermark() == 9);
}

TEST_CASE("a follower that lost records is not credited with them") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.fetch(2, 100);
  led.fetch(3, 100);
  led.fetch(3, 50);
  led.grow(100);
  CHECK(leader.high_watermark() == 50);
  led.fetch(3, 100);
  CHECK(leader.high_watermark() == 100);
}

TEST_CASE("a fetch of a broker's former life says nothing of its log") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.grow(100);
  leader.on_follower_fetch({.follower = 2, .broker_epoch = 20, .next_wanted = 100});
  const FollowerFetch later{.follower = 3, .broker_epoch = 32, .next_wanted = 20, .at = at(5)};
  leader.on_follower_fetch(later);
  CHECK(leader.is_outdated(2, 19));  // says the metadata
  CHECK(leader.is_outdated(3, 31));  // says its own fetch, before the metadata does
  CHECK_FALSE(leader.is_outdated(3, 32));
  leader.on_follower_fetch({.follower = 3, .broker_epoch = 31, .next_wanted = 100});
  CHECK(leader.high_watermark() == 20);
  REQUIRE(leader.find_follower(3) != nullptr);
  CHECK(leader.find_follower(3)->last_fetch() == later);
}

TEST_CASE("a replica that is added within the epoch may fetch, and one that went starts from nothing") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.change({1, 2, 4}, {1, 2});
  CHECK(leader.find_follower(4) != nullptr);
  CHECK(leader.find_follower(3) == nullptr);
  led.grow(5);
  led.fetch(2, 5);
  led.change({1}, {1});
  led.grow(9);
  CHECK(leader.high_watermark() == 9);
  led.change({1, 2}, {1, 2});
  CHECK_FALSE(leader.find_follower(2)->last_fetch().has_value());
}

TEST_CASE("an offset reached while too few are in sync is answered as such") {
  Led led(of_three());
  Leader& leader = led.leader;
  led.grow(5);
  led.fetch(2, 5);
  led.fetch(3, 5);
  led.change({1, 2, 3}, {1});
  leader.take_output();
  leader.wait(3, 5, Need::in_sync);
  CHECK(leader.take_output().answers == std::vector<Answered>{{3, Answer::too_few_in_sync}});
}

TEST_CASE("a forgotten ticket is not answered") {
  Led led(alone());
  Leader& leader = led.leader;
  leader.wait(1, 5, Need::in_sync);
  leader.wait(2, 5, Need::local);
  leader.forget(1);
  leader.forget(2);
  led.grow(5);
  CHECK(leader.take_output().answers.empty());
}

TEST_CASE("what was taken back is answered so and what was kept goes on waiting") {
  Led led(alone());
  Leader& leader = led.leader;
  leader.wait(1, 5, Need::in_sync);
  leader.wait(2, 9, Need::in_sync);
  leader.wait(3, 9, Need::local);
  leader.on_taken_back(5);
  CHECK(leader.take_output().answers == std::vector<Answered>{{3, Answer::taken_back}, {2, Answer::taken_back}});
  CHECK(leader.waiting() == 1);
}

TEST_CASE("a new leader whose disk had no room for its last records begins its epoch where the log ends") {
  Leader::Start start = alone();
  start.high_watermark = 5;
  start.ends = {8, 5};
  start.epoch_start = 8;
  Led led(start);
  CHECK_FALSE(led.leader.watermark_is_ours());
  led.leader.on_taken_back(5);
  CHECK(led.leader.watermark_is_ours());
}

TEST_CASE("a new leader's watermark is its own only once it reaches the start of its epoch") {
  Leader::Start start = of_three();
  start.high_watermark = 3;
  start.ends = {8, 8};
  start.epoch_start = 8;
  Led led(start);
  Leader& leader = led.leader;
  CHECK_FALSE(leader.watermark_is_ours());
  led.fetch(2, 8);
  led.fetch(3, 8);
  CHECK(leader.watermark_is_ours());
}

TEST_CASE("who leads with a log that lost committed records commits what is left of it") {
  Leader::Start start = of_three();
  start.high_watermark = 20;
  start.ends = {8, 8};
  start.epoch_start = 8;
  Led led(start);
  Leader& leader = led.leader;
  CHECK(leader.high_watermark() == 8);
  CHECK(leader.watermark_is_ours());
}

TEST_CASE("tickets are answered in the order of their offsets") {
  Led led(alone());
  Leader& leader = led.leader;
  leader.wait(2, 20, Need::in_sync);
  leader.wait(1, 10, Need::in_sync);
  led.grow(20);
  CHECK(leader.take_output().answers == std::vector<Answered>{{1, Answer::acknowledged}, {2, Answer::acknowledged}});
}

TEST_CASE("a follower that has not caught up for too long is proposed to leave") {
  Led led(of_three());
  led.grow(10);
  led.fetch(2, 10);
  led.fetch(3, 4);
  led.leader.tick(at(30'000));
  CHECK(led.wished().empty());
  led.fetch(2, 10, 30'001);
  led.leader.tick(at(30'001));
  CHECK(led.wished() == std::vector<NodeId>{1, 2});
  led.leader.tick(at(60'000));
  CHECK(led.wished().empty());  // one question at a time
  CHECK(led.leader.high_watermark() == 4);
  led.answer(InSyncAnswer::Kind::accepted, {1, 2}, 60'000);
  CHECK(led.leader.high_watermark() == 10);
}

TEST_CASE("a follower that keeps up with a steady load stays, though it never asks for the very end") {
  Led led(of_three());
  for (std::int64_t ms = 0; ms < 100'000; ms += 100) {
    led.grow(ms + 100, ms);
    led.fetch(2, ms, ms);
    led.fetch(3, ms, ms);
    led.leader.tick(at(ms));
    CHECK(led.wished().empty());
  }
}

void fetch_ahead(Led& led, NodeId follower, Offset committed, Offset from, std::int64_t ms = 0) {
  led.leader.on_follower_fetch({.follower = follower, .next_wanted = committed, .at = at(ms), .ahead_offset = from});
}

TEST_CASE("records that a follower has fetched count for nothing until it has synced them") {
  Leader::Start start = of_three();
  start.members.in_sync = {1, 2};
  Led led(start);
  led.grow(10);
  fetch_ahead(led, 2, 4, 10);
  CHECK(led.leader.high_watermark() == 4);
  CHECK_FALSE(led.leader.is_idle(2, 10, at(0)));
  fetch_ahead(led, 3, 2, 10);
  CHECK(led.wished().empty());
  led.fetch(2, 10);
  CHECK(led.leader.high_watermark() == 10);
  led.fetch(3, 10);
  CHECK(led.wished() == std::vector<NodeId>{1, 2, 3});
}

TEST_CASE("a follower ahead of the high watermark is idle, unless one outside the ISR may hold that back") {
  for (const bool has_outsider : {false, true}) {
    Leader::Start start = of_three();
    if (has_outsider) start.members.in_sync = {1, 2};
    Led led(start);
    led.grow(10);
    led.fetch(2, 10);
    led.leader.on_local_ends({20, 10}, at(0));
    led.fetch(2, 20);
    REQUIRE(led.leader.high_watermark() < 20);
    CHECK(led.leader.is_idle(2, 20, at(0)) == !has_outsider);
  }
}

TEST_CASE("a follower stays in sync while its disk is many fetches behind, and leaves when its disk stops") {
  Led led(of_three());
  std::int64_t ms = 0;
  for (; ms < 100'000; ms += 100) {
    led.grow(ms + 100, ms);
    fetch_ahead(led, 2, std::max<Offset>(ms - 1'000, 0), ms, ms);
    fetch_ahead(led, 3, std::clamp<Offset>(ms - 1'000, 0, 60'000), ms, ms);
    led.leader.tick(at(ms));
    if (const auto wished = led.wished(); !wished.empty()) {
      CHECK(wished == std::vector<NodeId>{1, 2});
      break;
    }
  }
  CHECK(ms > 88'000);
  CHECK(ms <= 90'100);
}

TEST_CASE("the watermark does not wait for a follower that is still catching up, however it syncs") {
  Leader::Start start = of_three();
  start.members.in_sync = {1, 2};
  Led led(start);
  for (std::int64_t ms = 0; ms < 5'000; ms += 100) {
    led.grow(1'000 + ms, ms);
    led.fetch(2, 1'000 + ms, ms);
    fetch_ahead(led, 3, ms, ms + 100, ms);
    CHECK(led.leader.high_watermark() == 1'000 + ms);
  }
}

TEST_CASE("a follower joins once it has what is committed and all that the leader began with") {
  Leader::Start start = of_three();
  start.members.in_sync = {1, 2};
  start.high_watermark = 5;
  start.ends = {8, 8};
  start.epoch_start = 8;
  Led led(start);
  led.fetch(3, 7);
  CHECK(led.wished().empty());
  led.fetch(3, 8);
  CHECK(led.wished() == std::vector<NodeId>{1, 2, 3});
  // From the question on it counts, whatever becomes of the answer.
  led.grow(12);
  led.fetch(2, 12);
  CHECK(led.leader.high_watermark() == 8);
  led.answer(InSyncAnswer::Kind::unclear);
  CHECK(led.leader.high_watermark() == 8);
  led.leader.tick(at(499));
  CHECK(led.wished().empty());
  led.leader.tick(at(500));
  CHECK(led.wished() == std::vector<NodeId>{1, 2, 3});
  led.answer(InSyncAnswer::Kind::accepted, {1, 2, 3});
  CHECK(led.leader.in_sync().members() == std::vector<NodeId>{1, 2, 3});
}

TEST_CASE("neither a fenced broker nor one of another life may join") {
  Brokers brokers = all_alive();
  brokers[2].is_active = false;
  Leader::Start start = of_three();
  start.members.in_sync = {1};
  start.min_in_sync = 1;
  Leader leader(start, brokers);
  leader.on_follower_fetch({.follower = 2, .broker_epoch = 20, .at = at(0)});
  leader.on_follower_fetch({.follower = 3, .broker_epoch = 31, .at = at(0)});
  CHECK_FALSE(leader.take_output().wish.has_value());
  // Nor does the watermark wait for them.
  leader.on_local_ends({9, 9}, at(1));
  CHECK(leader.high_watermark() == 9);
  brokers[3].epoch = 31;
  leader.on_follower_fetch({.follower = 3, .broker_epoch = 31, .next_wanted = 9, .at = at(2)});
  const auto wish = leader.take_output().wish;
  REQUIRE(wish.has_value());
  CHECK(wish->in_sync == std::vector<InSyncWish::Member>{{1, -1}, {3, 31}});
}

TEST_CASE("the watermark waits for a follower that is about to join") {
  Leader::Start start = of_three();
  start.members.in_sync = {1, 2};
  start.epoch_start = 10;
  start.ends = {10, 10};
  Led led(start);
  led.fetch(2, 10);
  led.fetch(3, 9);  // not yet, but it was at the end a moment ago
  led.fetch(3, 10, 1);
  CHECK(led.wished() == std::vector<NodeId>{1, 2, 3});
  led.answer(InSyncAnswer::Kind::refused);
  led.fetch(3, 10, 1);
  led.grow(20, 2);
  led.fetch(2, 20, 2);
  CHECK(led.leader.high_watermark() == 10);
  led.leader.tick(at(30'002));
  CHECK(led.leader.high_watermark() == 20);
}

TEST_CASE("a follower that was removed or refused delays neither writes nor other followers until it fetches again") {
  for (const bool is_refused : {false, true}) {
    CAPTURE(is_refused);
    Led led(of_three());
    led.grow(10);
    led.fetch(2, 10);
    led.fetch(3, 10);
    led.change({1, 2, 3, 4}, {1, 2});
    if (is_refused) {
      led.fetch(3, 10, 1);
      REQUIRE(led.wished() == std::vector<NodeId>{1, 2, 3});
      led.answer(InSyncAnswer::Kind::refused, {}, 1);
    }
    led.fetch(4, 10, 1000);
    CHECK(led.wished() == std::vector<NodeId>{1, 2, 4});
    led.grow(20, 1000);
    led.fetch(2, 20, 1000);
    led.fetch(4, 20, 1000);
    CHECK(led.leader.high_watermark() == 20);
  }
}

TEST_CASE("a silent follower leaves as soon as it holds up the others") {
  Led led(of_three());
  led.grow(5);
  led.fetch(2, 5);
  led.fetch(3, 5);
  led.leader.on_silence(3, at(600));
  CHECK(led.wished().empty());
  led.grow(6, 700);
  CHECK(led.wished() == std::vector<NodeId>{1, 2});
  led.fetch(2, 6, 701);
  CHECK(led.leader.high_watermark() == 5);
  led.answer(InSyncAnswer::Kind::accepted, {1, 2}, 702);
  CHECK(led.leader.high_watermark() == 6);
  led.fetch(3, 6, 900);
  CHECK(led.wished() == std::vector<NodeId>{1, 2, 3});
}

TEST_CASE("nobody waits for a follower that was silent and still lacks something") {
  Led led(of_three());
  led.grow(5);
  led.fetch(2, 5);
  led.leader.on_silence(3, at(600));
  led.answer(InSyncAnswer::Kind::accepted, {1, 2}, 600);
  led.fetch(3, 3, 900);
  led.grow(8, 901);
  led.fetch(2, 8, 902);
  CHECK(led.leader.high_watermark() == 8);
}

TEST_CASE("silence never takes the last copy but one, nor the last that min.insync.replicas asks for") {
  Led led(of_three());
  led.grow(5);
  led.leader.on_silence(2, at(600));
  CHECK(led.wished() == std::vector<NodeId>{1, 3});
  led.answer(InSyncAnswer::Kind::accepted, {1, 3}, 600);
  led.leader.on_silence(3, at(600));
  CHECK(led.wished().empty());
  Leader::Start strict = of_three();
  strict.min_in_sync = 3;
  Led all(strict);
  all.grow(5);
  all.leader.on_silence(2, at(600));
  CHECK(all.wished().empty());
}

TEST_CASE("older metadata than the controller's own answer changes nothing") {
  Leader::Start start = of_three();
  start.members.in_sync = {1, 2};
  Led led(start);
  led.fetch(3, 0);
  led.answer(InSyncAnswer::Kind::accepted, {1, 2, 3});
  led.leader.on_members({0, {1, 2, 3}, {1, 2}}, at(1));
  CHECK(led.leader.in_sync().members() == std::vector<NodeId>{1, 2, 3});
  // An answer to what was asked of an older state counts as little.
  led.leader.on_in_sync_answer({InSyncAnswer::Kind::accepted, 0, 1, {1}}, at(1));
  CHECK(led.leader.in_sync().members() == std::vector<NodeId>{1, 2, 3});
}

TEST_CASE("the checks notice a high watermark that falls, or passes a follower in sync") {
  Led led(of_three());
  const Leader::Before start = led.leader.before_event();
  led.grow(5);
  led.fetch(2, 5);
  led.fetch(3, 5);
  CHECK(led.leader.find_violation(start) == nullptr);
  CHECK(std::string_view(led.leader.find_violation({.high_watermark = 6})) == "the high watermark fell");
  led.fetch(3, 4);
  CHECK(std::string_view(led.leader.find_violation(start)).contains("beyond a follower"));
}

}  // namespace
}  // namespace highwater::replica
