#include <doctest/doctest.h>

#include "broker/machines/liveness/silence_agreement.h"

namespace highwater::liveness {
namespace {

using Brokers = std::vector<NodeId>;

// Controller 1 with brokers 1 to `count`, all of epoch 7.
struct Reporting {
  explicit Reporting(NodeId count, Duration unreachable_after = Duration::from_seconds(1))
      : agreement(1, Duration::from_seconds(1), unreachable_after) {
    std::vector<SilenceAgreement::Registration> brokers;
    for (NodeId id = 1; id <= count; ++id) brokers.push_back({{id, 7}, false});
    agreement.set_brokers(brokers, now);
  }

  // The unreachable brokers after `ms` of these reports, by sender.
  Brokers after(std::int64_t ms, const std::map<NodeId, Brokers>& reports) {
    for (const Instant end = now + Duration::from_ms(ms); now < end;) {
      now = now + FailureDetector::tick_interval;
      for (const auto& [sender, suspects] : reports) {
        Report report{{sender, 7}, {}};
        for (const NodeId suspect : suspects) report.silent.push_back({suspect, 7});
        agreement.on_report(report, now);
      }
      agreement.tick(now);
    }
    return agreement.unreachable();
  }

  SilenceAgreement agreement;
  Instant now;
};

TEST_CASE("a reporting broker that all its peers find silent is unreachable until they have heard it for a while") {
  Reporting cluster(3);
  const std::map<NodeId, Brokers> all_agree{{1, {3}}, {2, {3}}, {3, {}}};
  const std::map<NodeId, Brokers> none{{1, {}}, {2, {}}, {3, {}}};
  CHECK(cluster.after(900, all_agree).empty());
  CHECK(cluster.after(200, all_agree) == Brokers{3});
  for (int round = 0; round < 3; ++round) {
    CHECK(cluster.after(4'000, none) == Brokers{3});
    CHECK(cluster.after(100, all_agree) == Brokers{3});
  }
  CHECK(cluster.after(9'000, {{1, {}}, {2, {3}}, {3, {}}}) == Brokers{3});
  CHECK(cluster.after(5'100, none).empty());
}

TEST_CASE("silences that are shorter than the agreement time do not add up") {
  Reporting cluster(3, Duration::from_seconds(8));
  const std::map<NodeId, Brokers> all_agree{{1, {3}}, {2, {3}}, {3, {}}};
  for (int round = 0; round < 3; ++round) {
    CHECK(cluster.after(7'000, all_agree).empty());
    CHECK(cluster.after(200, {{1, {}}, {2, {}}, {3, {}}}).empty());
  }
  CHECK(cluster.after(8'100, all_agree) == Brokers{3});
}

TEST_CASE("the controller's own broker can be unreachable") {
  Reporting cluster(3);
  CHECK(cluster.after(1'100, {{1, {}}, {2, {1}}, {3, {1}}}) == Brokers{1});
}

TEST_CASE("nobody is unreachable by one opinion, against one opinion, or without reporting") {
  CHECK(Reporting(2).after(5'000, {{1, {2}}, {2, {}}}).empty());
  CHECK(Reporting(4).after(5'000, {{1, {4}}, {2, {4}}, {3, {}}, {4, {}}}).empty());
  CHECK(Reporting(3).after(5'000, {{1, {3}}, {2, {3}}}).empty());
}

}  // namespace
}  // namespace highwater::liveness
