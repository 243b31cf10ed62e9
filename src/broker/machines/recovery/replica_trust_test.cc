#include "broker/machines/recovery/replica_trust.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <initializer_list>

namespace highwater::recovery {
namespace {

using Leader = Membership::Leader;
using Peers = Membership::Peers;
using Remedy = ReplicaTrust::Remedy;
using Report = ReplicaTrust::Report;

constexpr Membership following{.leader = Leader::other, .peers = Peers::some};
constexpr Membership leaderless{.peers = Peers::some};

Instant at(int seconds) { return Instant() + Duration::from_seconds(seconds); }

TEST_CASE("a repair gets its time from when another broker leads, and not again after it has failed") {
  ReplicaTrust trust;
  trust.on_refused("damage", Remedy::repair);
  trust.on_metadata(leaderless, at(0));
  CHECK_FALSE(trust.on_time(at(100)));
  trust.on_metadata(following, at(100));
  trust.on_refused("other damage", Remedy::repair);
  trust.on_metadata(following, at(105));
  CHECK_FALSE(trust.on_time(at(109)));
  CHECK_FALSE(trust.may_discard());
  CHECK(trust.on_time(at(110)));
  CHECK(trust.may_discard());
  CHECK(trust.reason() == "damage");
  CHECK_FALSE(trust.on_time(at(111)));
}

TEST_CASE("a replica rejoins only through an ISR that it had left or that knows of the loss") {
  ReplicaTrust trust;
  trust.on_marked("a loss");
  Membership in_sync{.leader = Leader::other, .peers = Peers::some, .is_in_sync = true, .has_caught_up = true};
  trust.on_metadata(in_sync, at(0));
  CHECK_FALSE(trust.has_rejoined(in_sync));
  trust.on_metadata(following, at(1));
  CHECK(trust.has_rejoined(in_sync));
  in_sync.has_caught_up = false;
  CHECK_FALSE(trust.has_rejoined(in_sync));
}

TEST_CASE("a suspect replica is reported as lost, also a sole one, and a sound one then twice in its directory") {
  ReplicaTrust trust;
  CHECK(trust.take_report(following) == Report::nothing);
  trust.on_marked("a loss");
  CHECK(trust.take_change() == ReplicaTrust::Change::became_suspect);
  CHECK(trust.take_report(following) == Report::lost_directory);
  CHECK(trust.take_report({}) == Report::lost_directory);
  CHECK(trust.take_report({.peers = Peers::being_added}) == Report::nothing);
  CHECK(trust.take_report({.is_reported_lost = true}) == Report::nothing);
  trust.on_cleared();
  CHECK(trust.take_change() == ReplicaTrust::Change::became_sound);
  for (int i = 0; i < 2; ++i) {
    CHECK_FALSE(trust.is_settled());
    CHECK(trust.take_report(following) == Report::real_directory);
  }
  CHECK(trust.is_settled());
}

// What the events so far allow.
struct Facts {
  bool may_lack_records = false;
  bool is_damaged = false;
  bool has_other_leader = false;
  int seconds = 0;
};

void check_all_continuations(const ReplicaTrust& trust, Facts facts, std::size_t depth) {
  if (trust.may_lead() == facts.may_lack_records) FAIL("may_lead() is wrong");
  if (trust.may_discard() && !(facts.is_damaged && facts.has_other_leader)) FAIL("may_discard() is wrong");
  if (depth == 0) return;
  // A driver repeats the metadata after each attempt to open the log.
  const auto go_on = [&](Facts next, auto event) {
    ReplicaTrust changed = trust;
    event(changed);
    changed.on_metadata(next.has_other_leader ? following : leaderless, at(next.seconds));
    check_all_continuations(changed, next, depth - 1);
  };
  const auto [may_lack_records, is_damaged, has_other_leader, seconds] = facts;
  for (const Remedy remedy : {Remedy::none, Remedy::reopen, Remedy::discard, Remedy::repair})
    go_on({true, remedy >= Remedy::discard, has_other_leader, seconds},
          [remedy](ReplicaTrust& one) { one.on_refused("damage", remedy); });
  go_on({true, false, has_other_leader, seconds}, [](ReplicaTrust& one) { one.on_marked("a loss"); });
  go_on({false, false, has_other_leader, seconds}, [](ReplicaTrust& one) { one.on_cleared(); });
  go_on({may_lack_records, is_damaged, !has_other_leader, seconds}, [](ReplicaTrust& /*one*/) {});
  go_on({may_lack_records, is_damaged, has_other_leader, seconds + 10},
        [&facts](ReplicaTrust& one) { one.on_time(at(facts.seconds + 10)); });
  if (trust.may_discard()) go_on({true, false, true, seconds}, [](ReplicaTrust& one) { one.on_discarded(); });
}

TEST_CASE("in no order of events does a suspect replica lead, or discard what may be the only copy") {
  check_all_continuations({}, {}, 6);
}

}  // namespace
}  // namespace highwater::recovery
