#include "broker/machines/recovery/clock_record.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "common/foundation/base/expiry_clock.h"
#include "common/foundation/base/random.h"

namespace highwater::recovery {
namespace {

constexpr std::int64_t one_minute_ms = 60'000;
constexpr std::int64_t one_day_ms = 1440 * one_minute_ms;

// A node whose wall clock can be wrong, and which saves its record every minute.
struct ClockedNode {
  // Returns how much older things have looked than they are, at most.
  std::int64_t run(std::int64_t minutes, std::int64_t wrong_by_ms = 0) {
    const auto wall = [&] { return WallTime{right_ms + wrong_by_ms}; };
    ClockRecord record = begin_run(parse_clock_record(file), wall());
    Instant now;
    ExpiryClock clock(now, wall(), wall().ms - record.believed.ms);
    std::int64_t older_by = INT64_MIN;
    for (Duration step;; step = Duration::from_ms(one_minute_ms)) {
      now = now + step;
      right_ms += step.ms();
      const WallTime expiry = clock.at(now, wall());
      older_by = std::max(older_by, expiry.ms - right_ms);
      record = continue_run(record, step, wall(), expiry);
      file = clock_record_text(record);
      if (minutes-- == 0) return older_by;
    }
  }

  std::int64_t right_ms = 1'767'225'600'000;
  std::string file;
};

TEST_CASE("a first start, and one after a stop of less than a day, believe the clock") {
  ClockedNode node;
  CHECK(node.run(0) == 0);
  node.run(10'000);
  node.right_ms += one_day_ms - one_minute_ms;
  CHECK(node.run(0) == 0);
}

TEST_CASE("a start with a clock far ahead makes nothing old, also when it is repeated") {
  ClockedNode node;
  node.run(5);
  for (const std::int64_t days : {10, 10, 400, 20, 10}) CHECK(node.run(10, days * one_day_ms) == 0);
  CHECK(node.run(0) == 0);
}

TEST_CASE("after a long stop, things expire an hour late") {
  ClockedNode node;
  node.run(5);
  node.right_ms += 30 * one_day_ms;
  CHECK(node.run(59) == -30 * one_day_ms);
  CHECK(node.run(60) == 0);
  CHECK(node.run(0) == 0);
}

TEST_CASE("restarts do not prolong the doubt for ever") {
  ClockedNode node;
  node.run(5);
  node.right_ms += 30 * one_day_ms;
  for (int i = 0; i < 6; ++i) CHECK(node.run(10) == -30 * one_day_ms);
  CHECK(node.run(0) == 0);
}

TEST_CASE("a node that runs rarely and briefly lags by a few runs, and a wrong clock in one of them removes nothing") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    ClockedNode node;
    node.run(0);
    for (int i = 0; i < 50; ++i) {
      node.right_ms += random.between(0, 3 * one_day_ms);
      if (random.below(5) == 0) REQUIRE(node.run(random.between(0, 20), random.between(2, 400) * one_day_ms) <= 0);
      const std::int64_t older_by = node.run(random.between(20, 90));
      REQUIRE(older_by <= 0);
      REQUIRE(older_by > -20 * one_day_ms);
    }
  }
}

TEST_CASE("a record that is incomplete, out of range or of another version is none") {
  const ClockRecord record{{1000}, {2000}, 30};
  const std::string text = clock_record_text(record);
  CHECK((parse_clock_record(text) == record));
  for (const char* other : {"", "1 1 1", "2 1 1 0", "1 -1 1 0", "1 9223372036854775807 1 0"})
    CHECK(!parse_clock_record(other).has_value());
}

}  // namespace
}  // namespace highwater::recovery
