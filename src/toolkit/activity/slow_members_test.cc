#include "toolkit/activity/slow_members.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

namespace highwater::activity {
namespace {

namespace lag = client::lag;

// Each member has one partition, which gets ten records a second. All have the same client id.
struct Billing {
  Report report{.window = Duration::from_seconds(30)};
  lag::GroupLag group{.state = "Stable"};

  Billing(const std::vector<std::int64_t>& seconds_behind, std::uint64_t commit_seconds) {
    for (const std::int64_t seconds : seconds_behind) {
      const auto index = static_cast<std::int32_t>(group.members.size());
      const std::string name = fmt::format("app-{}", index);
      group.members.push_back({.member_id = name, .client_id = "app", .host = "/192.0.2.1", .name = name});
      group.partitions[{"orders", index}] = {
          .owners = {group.members.back()}, .unread = 10 * seconds, .age = {lag::Age::State::known, 1000 * seconds}};
      report.partitions[{"orders", index}].records_in = 300;
      report.clients[{.client_id = "app"}].requests["OffsetCommit"] += 30 / commit_seconds;
    }
  }
  std::vector<Finding> findings() const { return find_slow_members(report, {{"billing", group}}); }
};

TEST_CASE("a member that falls behind the others is named") {
  const std::vector<Finding> findings = Billing({4, 15, 1}, 5).findings();
  REQUIRE(findings.size() == 1);
  CHECK(findings[0].text ==
        "member 'app-1' (/192.0.2.1) of group 'billing' is 15s and 150 records behind in orders-1, while 2 of the 3 "
        "members keep up.");
}

TEST_CASE("no member stands out of a group that is behind as a whole") {
  CHECK(Billing({3000, 9000, 2}, 5).findings().empty());
  CHECK(Billing({9000}, 5).findings().empty());
}

TEST_CASE("the time between two commits is no delay") {
  CHECK(Billing({1, 14, 2}, 15).findings().empty());
  CHECK(Billing({1, 290, 2}, 300).findings().empty());
  CHECK(Billing({1, 290, 2}, 15).findings().size() == 1);
}

TEST_CASE("a few records with old event times are no delay") {
  Billing billing({0, 2, 0}, 5);
  billing.group.partitions.at({"orders", 1}).age.ms = 3'600'000;
  CHECK(billing.findings().empty());
}

}  // namespace
}  // namespace highwater::activity
