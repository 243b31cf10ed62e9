// Clients that behave as real ones do, in a bad day: they crash, come back, leave, change their minds, and the
// coordinator itself begins anew from its log.
#include <doctest/doctest.h>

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

struct Actor {
  enum class Doing : std::uint8_t { nothing, joining, syncing, consuming };
  Client client;
  Doing doing = Doing::nothing;
  RequestId waits_for = 0;
};

class Day {
 public:
  explicit Day(std::uint64_t seed) : random_(seed), restarts_(seed % 2 * 2), bench_(std::make_unique<Bench>()) {}

  void step() {
    const std::uint64_t what = random_.below(100);
    if (what < restarts_) return restart_coordinator();
    if (what < 12 && actors_.size() < 8) return arrive();
    if (what < 40) return pass(Duration::from_ms(random_.between(0, 3'000)));
    if (actors_.empty()) return;
    Actor& actor = actors_[random_.below(actors_.size())];
    if (what < 44) return vanish(actor);
    if (what < 48 && !actor.client.member.empty()) {
      bench_->leave(actor.client);
      return vanish(actor);
    }
    if (what < 52 && actor.doing == Actor::Doing::consuming) {
      actor.client.protocols[0].second = std::to_string(what);
      return join(actor);
    }
    act(actor);
  }

  // From now on all clients do what they should.
  void calm_down() {
    for (int second = 0; second < 900; ++second) {
      for (Actor& actor : actors_) act(actor);
      pass(Duration::from_ms(1'000));
    }
    std::set<std::string> alive;
    for (const Actor& actor : actors_) {
      CHECK(actor.doing == Actor::Doing::consuming);
      CHECK(actor.client.generation == bench_->group()->generation());
      alive.insert(actor.client.member);
    }
    std::set<std::string> members;
    if (bench_->group() != nullptr) {
      for (const auto& [id, member] : bench_->group()->members()) members.insert(id);
    }
    CHECK(members == alive);
    for (RequestId request = 1; request <= bench_->last; ++request) CHECK(bench_->is_answered(request));
  }

 private:
  void arrive() {
    Actor actor{.client = {.version = static_cast<std::int16_t>(random_.between(0, 9))}};
    // An instance id belongs to one living client at a time.
    if (random_.below(2) == 0) {
      actor.client.instance = "i" + std::to_string(random_.below(4));
      const auto has_same = [&](const Actor& one) { return one.client.instance == actor.client.instance; };
      if (std::ranges::any_of(actors_, has_same)) return;
    }
    actors_.push_back(actor);
    join(actors_.back());
  }

  // What it asked for is still on its way.
  void vanish(const Actor& actor) { actors_.erase(actors_.begin() + (&actor - actors_.data())); }

  void pass(Duration time) {
    bench_->pass(time);
    write_down();
  }

  void write_down() {
    std::ranges::move(bench_->book.records, std::back_inserter(log_));
    bench_->book.records.clear();
  }

  void restart_coordinator() {
    write_down();
    auto next = std::make_unique<Bench>();
    next->now = bench_->now;
    next->book.random = Random(random_.next());  // else it would give out the same member ids again
    for (const StateRecord& record : log_) {
      messages::GroupMetadataKey key;
      messages::GroupMetadataValue value;
      REQUIRE((decode_key(record.key, key) && decode_value(*record.value, value)));
      next->groups.replay(key, &value);
    }
    next->groups.on_loaded(next->now);
    bench_ = std::move(next);
    ++coordinators_;
    // Connections broke.
    for (Actor& actor : actors_) {
      if (actor.doing != Actor::Doing::consuming) actor.doing = Actor::Doing::nothing;
    }
  }

  void join(Actor& actor) {
    actor.doing = Actor::Doing::joining;
    actor.waits_for = bench_->send_join(actor.client);
  }

  void act(Actor& actor) {
    switch (actor.doing) {
      case Actor::Doing::nothing:
        return join(actor);
      case Actor::Doing::consuming:
        return go_on(actor, bench_->heartbeat(actor.client));
      case Actor::Doing::joining:
        if (bench_->is_answered(actor.waits_for))
          on_joined(actor, bench_->answer_of<JoinGroupResponse>(actor.waits_for));
        return;
      case Actor::Doing::syncing:
        if (bench_->is_answered(actor.waits_for))
          on_synced(actor, bench_->answer_of<SyncGroupResponse>(actor.waits_for));
        return;
    }
  }

  void go_on(Actor& actor, ErrorCode error) {
    if (error == ErrorCode::none) return;
    const bool may_join_again = error == ErrorCode::rebalance_in_progress || error == ErrorCode::illegal_generation ||
                                error == ErrorCode::unknown_member_id || error == ErrorCode::member_id_required;
    if (error == ErrorCode::fenced_instance_id && coordinators_ > 1) {
      // A member id is in the log once the rebalance is over; what the log knows of this instance may be older. The
      // process ends, and the next one begins without an id.
      actor.client.member.clear();
      return join(actor);
    }
    CAPTURE(static_cast<int>(error));
    CHECK(may_join_again);
    if (error == ErrorCode::unknown_member_id) actor.client.member.clear();
    join(actor);
  }

  void on_joined(Actor& actor, const JoinGroupResponse& answer) {
    const ErrorCode error{answer.error_code};
    if (error == ErrorCode::none || error == ErrorCode::member_id_required)
      actor.client.member = answer.member_id.str();
    if (error != ErrorCode::none) return go_on(actor, error);
    actor.client.generation = answer.generation_id;
    // Who asks for assignments with it must be understood by nobody but the coordinator that gave it.
    const ClassicGroup& group = *bench_->group();
    if (group.state() == ClassicGroup::State::completing_rebalance && group.generation() == answer.generation_id)
      CHECK(givers_.emplace(answer.generation_id, coordinators_).first->second == coordinators_);
    std::vector<std::pair<std::string, std::string>> assignments;
    if (answer.leader == answer.member_id && !answer.skip_assignment) {
      for (const auto& member : answer.members) {
        assignments.emplace_back(member.member_id.str(), std::to_string(assignments.size()));
      }
    }
    actor.doing = Actor::Doing::syncing;
    actor.waits_for = bench_->send_sync(actor.client, std::move(assignments));
  }

  void on_synced(Actor& actor, const SyncGroupResponse& answer) {
    if (answer.error_code != 0) return go_on(actor, ErrorCode{answer.error_code});
    actor.doing = Actor::Doing::consuming;
    const std::string share(as_text(answer.assignment.view()));
    const std::string owner = actor.client.instance.value_or(actor.client.member);
    // One share of one generation belongs to one member for ever.
    if (!share.empty()) CHECK(owners_.emplace(std::pair(actor.client.generation, share), owner).first->second == owner);
  }

  Random random_;
  std::uint64_t restarts_;  // of the coordinator, in a hundred steps
  int coordinators_ = 1;
  std::unique_ptr<Bench> bench_;
  std::vector<Actor> actors_;
  std::vector<StateRecord> log_;
  std::map<std::pair<std::int32_t, std::string>, std::string> owners_;
  std::map<std::int32_t, int> givers_;  // which coordinator gave a generation
};

TEST_CASE("after a bad day all living clients consume, each its own share, and no request is left") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Day day(seed);
    for (int i = 0; i < 400; ++i) day.step();
    day.calm_down();
  }
}

}  // namespace
}  // namespace highwater::group
