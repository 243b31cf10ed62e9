#include <doctest/doctest.h>

#include "broker/node/monitoring/offset_history.h"
#include "broker/node/monitoring/report.h"
#include "common/foundation/base/random.h"

namespace highwater::node::monitoring {
namespace {

Instant at_second(std::int64_t second) { return Instant{} + Duration::from_seconds(second); }

}  // namespace

TEST_CASE("the idle time of a partition does not count as lag") {
  OffsetHistory history;
  for (int second = 0; second <= 1000; second += 10) history.observe(5, at_second(second));
  CHECK(history.age_seconds(5) == 0);
  CHECK(history.age_seconds(INT64_MAX) == 0);
  CHECK(history.age_seconds(0) == 1000);
  history.observe(15, at_second(1010));
  CHECK(history.age_seconds(5) == doctest::Approx(9));
  history.observe(7, at_second(1020));  // truncated
  CHECK(history.age_seconds(7) == 0);
}

TEST_CASE("ages stay within a fifth over a day of changing load") {
  Random random(7);
  OffsetHistory history;
  std::vector<Offset> ends{0};
  for (Offset rate = 1; ends.size() < 8640;) {
    if (random.next() % 50 == 0) rate = static_cast<Offset>(1 + random.next() % 1000);
    ends.push_back(ends.back() + rate);
    history.observe(ends.back(), at_second(10 * std::ssize(ends)));
  }
  for (std::size_t back = 1; back + 1 < ends.size(); back *= 2)
    CHECK(history.age_seconds(ends[ends.size() - 1 - back] - 1) ==
          doctest::Approx(10 * static_cast<double>(back)).epsilon(0.2));
}

TEST_CASE("a rate forgets what happened more than a minute ago") {
  Baselines baselines;
  const auto rate = [&](int second, double total) {
    return Report(Dialect::strimzi, baselines, Duration::from_seconds(second)).recent_rate("x", total);
  };
  CHECK(rate(10, 600) == 60);
  CHECK(rate(30, 600) == 20);
  CHECK(rate(60, 630) == 1);
}

}  // namespace highwater::node::monitoring
