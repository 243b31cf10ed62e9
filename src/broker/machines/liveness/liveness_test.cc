#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "broker/machines/liveness/silence_agreement.h"
#include "common/foundation/base/random.h"

namespace highwater::liveness {
namespace {

constexpr Duration second = Duration::from_seconds(1);

Instant at(std::int64_t ms) { return Instant() + Duration::from_ms(ms); }

// A detector that watches node 2.
struct Observer {
  Observer() { detector.watch(2, at(now)); }

  // Runs until node 2 is silent, at most for `ms`. Returns how long that took, or -1.
  std::int64_t wait(std::int64_t ms) {
    for (const std::int64_t start = now; now < start + ms;) {
      detector.tick(at(now += 50));
      if (detector.state(2) == PeerState::silent) return now - start;
    }
    return -1;
  }
  void hear_for(std::int64_t ms, std::int64_t round_trip_ms = 0) {
    for (const std::int64_t end = now + ms; now < end;) {
      REQUIRE(wait(std::max<std::int64_t>(200, round_trip_ms)) == -1);
      detector.on_heard(2, at(now), Duration::from_ms(round_trip_ms));
    }
  }
  // Returns whether the pause made node 2 silent.
  bool pause(std::int64_t ms) {
    for (const std::int64_t end = now + ms; now < end;) detector.tick(at(now += 50));
    const bool was_silent = detector.state(2) == PeerState::silent;
    detector.on_heard(2, at(now));
    return was_silent;
  }

  FailureDetector detector{second};
  std::int64_t now = 0;
};

TEST_CASE("a peer is late, then silent after the floor and one probe interval") {
  Observer observer;
  observer.hear_for(5'000);
  CHECK(observer.wait(500) == -1);
  CHECK(observer.detector.state(2) == PeerState::late);
  CHECK(observer.wait(5'000) == 750);
  observer.detector.on_heard(2, at(observer.now));
  CHECK(observer.detector.state(2) == PeerState::responsive);
}

TEST_CASE("the limit grows with the round trip time, up to eight times the floor") {
  Observer observer;
  observer.hear_for(20'000, 200);
  CHECK(observer.detector.limit(2).ms() > 2'100);
  CHECK(observer.detector.limit(2).ms() <= 2'200);
  observer.hear_for(100'000, 2'000);
  CHECK(observer.detector.limit(2).ms() == 8'200);
}

TEST_CASE("repeated pauses raise the limit no further than the given maximum") {
  Observer observer;
  observer.detector = FailureDetector(second, Duration::from_ms(1'250));
  observer.detector.watch(2, at(observer.now));
  for (int i = 0; i < 5; ++i) {
    CHECK(observer.pause(1'900));
    observer.hear_for(5'000);
    CHECK(observer.detector.limit(2).ms() == 1'450);
  }
}

TEST_CASE("a peer that pauses again and again is silent only once, and its limit returns") {
  Observer observer;
  CHECK(observer.pause(1'500));
  for (int i = 0; i < 50; ++i) {
    observer.hear_for(10'000);
    CHECK_FALSE(observer.pause(1'500));
  }
  observer.hear_for(125'000);
  CHECK(observer.detector.limit(2).ms() == 1'200);
}

TEST_CASE("neither an outage nor the reconnection after it raises the limit") {
  Observer observer;
  for (int i = 0; i < 5; ++i) {
    observer.hear_for(2'000);
    CHECK(observer.pause(3'000));
    CHECK_FALSE(observer.pause(800));
  }
  CHECK(observer.detector.limit(2).ms() == 1'200);
}

TEST_CASE("a stalled observer accuses nobody, not even a peer that was silent before") {
  Observer observer;
  observer.hear_for(1'000);
  observer.now += 30'000;
  CHECK(observer.wait(5'000) >= 1'200);
  observer.now += 1'000;
  CHECK(observer.wait(5'000) > 200);
}

TEST_CASE("no mix of own stalls and pauses below the floor makes a peer silent") {
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    Observer observer;
    for (int probe = 0; probe < 100; ++probe) {
      for (std::int64_t ticks = random.between(1, 24); ticks > 0; --ticks) {
        if (random.below(10) == 0) observer.now += random.between(1, 5'000);
        observer.detector.tick(at(observer.now += 50));
        if (observer.detector.state(2) == PeerState::silent) FAIL("seed ", seed);
      }
      observer.detector.on_heard(2, at(observer.now));
    }
    CHECK(observer.wait(8'300) > 0);
  }
}

using Nodes = std::vector<NodeId>;
using Suspicions = std::map<NodeId, Nodes>;  // by reporting broker

// Controller 1 with brokers 1 to `count`, all of epoch 7.
struct Cluster {
  explicit Cluster(NodeId count) {
    for (NodeId id = 1; id <= count; ++id) brokers.push_back({{id, 7}, false});
    agreement.set_brokers(brokers, at(now));
  }

  // Returns the first broker that is to be fenced within `ms`.
  NodeId run(std::int64_t ms, const Suspicions& reports, BrokerEpoch suspect_epoch = 7) {
    for (const std::int64_t end = now + ms; now < end;) {
      now += 50;
      for (const auto& [sender, suspects] : reports) {
        Report report{{sender, 7}, {}};
        for (const NodeId suspect : suspects) report.silent.push_back({suspect, suspect_epoch});
        agreement.on_report(report, at(now));
      }
      verdicts = agreement.tick(at(now));
      if (!verdicts.empty()) return verdicts[0].broker.node;
    }
    return no_node;
  }

  SilenceAgreement agreement{1, second};
  std::vector<SilenceAgreement::Registration> brokers;
  std::vector<SilenceAgreement::Verdict> verdicts;
  std::int64_t now = 0;
};

TEST_CASE("a broker is fenced when the controller and another broker find it silent") {
  Cluster cluster(3);
  CHECK(cluster.run(5'000, {{2, {}}, {3, {}}}) == no_node);
  CHECK(cluster.run(1'200, {{2, {3}}}) == no_node);
  CHECK(cluster.run(50, {{2, {3}}}) == 3);
  CHECK(cluster.verdicts[0].witnesses == Nodes{2});

  cluster.brokers[2].fenced = true;
  cluster.agreement.set_brokers(cluster.brokers, at(cluster.now));
  CHECK(cluster.run(5'000, {{2, {3}}}) == no_node);
  // Unfenced by a heartbeat, it has a whole limit again.
  cluster.brokers[2].fenced = false;
  cluster.agreement.set_brokers(cluster.brokers, at(cluster.now));
  CHECK(cluster.run(1'200, {{2, {3}}}) == no_node);
  CHECK(cluster.run(50, {{2, {3}}}) == 3);
}

TEST_CASE("one opinion fences nobody") {
  Cluster cluster(3);
  CHECK(cluster.run(5'000, {{2, {3, 1}}, {3, {2, 1}}}) == no_node);
  CHECK(cluster.run(5'000, {{2, {}}}) == no_node);
  CHECK(cluster.run(5'000, {{1, {3}}, {2, {}}}) == no_node);
  CHECK(cluster.run(5'000, {{9, {3}}, {2, {9}}}) == no_node);
  CHECK(cluster.run(5'000, {{2, {3}}}, 6) == no_node);
}

TEST_CASE("half of the reporting brokers must agree") {
  Cluster cluster(6);
  CHECK(cluster.run(5'000, {{2, {6, 6}}, {3, {}}, {4, {}}, {5, {}}}) == no_node);
  CHECK(cluster.run(50, {{2, {6}}, {3, {6}}, {4, {}}, {5, {}}}) == 6);
}

TEST_CASE("a controller on the smaller side of a partition fences nobody early") {
  Cluster cluster(4);
  CHECK(cluster.run(1'000, {{2, {}}, {3, {}}, {4, {}}}) == no_node);
  CHECK(cluster.run(5'000, {{2, {3, 4}}}) == no_node);
}

TEST_CASE("an overdue report is no evidence") {
  Cluster cluster(3);
  CHECK(cluster.run(600, {{2, {3}}}) == no_node);
  CHECK(cluster.run(5'000, {}) == no_node);
}

TEST_CASE("a new controller does not wait again for its silent predecessor") {
  Cluster cluster(3);
  cluster.agreement.presume_silent(3, at(0));
  CHECK(cluster.run(50, {{2, {}}}) == no_node);
  CHECK(cluster.run(50, {{2, {3}}}) == 3);
}

std::vector<std::uint8_t> encoded(const Report& report) {
  wire::Writer writer;
  encode_report(writer, report);
  return writer.flatten();
}

TEST_CASE("a report is read as it was written, and no part of it is a report") {
  const Report report{{2, 7}, {{3, 8}, {4, 1LL << 40}}};
  const std::vector<std::uint8_t> bytes = encoded(report);
  CHECK((decode_report(bytes) == report));
  for (std::size_t size = 0; size < bytes.size(); ++size) CHECK_FALSE(decode_report(ByteView(bytes).first(size)));
  const Report full{{2, 7}, {{3, 8}}, true};
  CHECK((decode_report(encoded(full)) == full));
  const Report large{{2, 7}, std::vector<BrokerId>(5'000)};
  CHECK(decode_report(encoded(large)).value_or(Report{}).silent.size() == reported_brokers_max);
}

TEST_CASE("a report carries its sender's reach, unless the exceptions are too many or out of order") {
  Report report{{2, 7}, {{3, 8}}, true, Reach{1LL << 40, {3, 5}}};
  CHECK((decode_report(encoded(report)) == report));
  SUBCASE("too many") { report.reach->except.assign(reported_brokers_max + 1, 3); }
  SUBCASE("out of order") { report.reach->except = {5, 3}; }
  CHECK((decode_report(encoded(report)) == Report{{2, 7}, {{3, 8}}, true}));
}

TEST_CASE("a damaged report yields no more brokers than it has bytes for") {
  Random random(1);
  for (int i = 0; i < 5'000; ++i) {
    std::vector<std::uint8_t> bytes = encoded({{2, 7}, {{3, 8}, {4, 9}}});
    bytes[random.below(bytes.size())] = static_cast<std::uint8_t>(random.below(256));
    CHECK(decode_report(bytes).value_or(Report{}).silent.size() <= 2);
  }
}

}  // namespace
}  // namespace highwater::liveness
