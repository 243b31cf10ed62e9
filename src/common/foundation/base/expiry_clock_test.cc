#include "common/foundation/base/expiry_clock.h"

#include <doctest/doctest.h>

#include "common/foundation/base/random.h"

namespace highwater {
namespace {

constexpr Duration second = Duration::from_seconds(1);
constexpr Duration hour = second * 3600;
constexpr std::int64_t minute_ms = 60'000;
constexpr std::int64_t ten_days_ms = 864'000'000;

// A machine whose wall clock can be wrong.
struct Clocks {
  WallTime right() const { return {1'767'225'600'000 + now.nanoseconds / 1'000'000}; }
  WallTime wall() const { return {right().ms + wrong_by_ms}; }
  // How much older things look than they are.
  std::int64_t look_older_by() { return expiry.at(now, wall()).ms - right().ms; }
  // With a turn of the loop every second.
  std::int64_t look_older_after(Duration time) {
    for (const Instant end = now + time; now < end; now = now + second) look_older_by();
    return look_older_by();
  }

  Instant now{5'000'000'000'000};
  std::int64_t wrong_by_ms = 0;
  ExpiryClock expiry{now, wall()};
};

TEST_CASE("a jump ahead that is taken back makes nothing old, neither before nor afterwards") {
  Clocks clocks;
  CHECK(clocks.look_older_after(hour * 30) == 0);
  clocks.wrong_by_ms = ten_days_ms;
  CHECK(clocks.look_older_by() == 0);
  CHECK(clocks.look_older_after(hour - second) == 0);
  clocks.wrong_by_ms = 0;
  CHECK(clocks.look_older_after(hour * 2) == 0);
}

TEST_CASE("a jump ahead that stays is believed after an hour") {
  Clocks clocks;
  clocks.look_older_after(hour);
  clocks.wrong_by_ms = ten_days_ms;
  CHECK(clocks.look_older_after(hour - second) == 0);
  CHECK(clocks.look_older_after(second) == ten_days_ms);
}

TEST_CASE("each jump begins its own hour") {
  Clocks clocks;
  clocks.wrong_by_ms = ten_days_ms;
  CHECK(clocks.look_older_after(hour - second) == 0);
  clocks.wrong_by_ms = 2 * ten_days_ms;
  CHECK(clocks.look_older_after(hour - second) == 0);
  clocks.wrong_by_ms = ten_days_ms;
  // That much has stood all the time.
  CHECK(clocks.look_older_after(second) == ten_days_ms);
}

TEST_CASE("a jump back is believed at once, and so is its correction seconds later") {
  Clocks clocks;
  clocks.look_older_after(hour);
  clocks.wrong_by_ms = -ten_days_ms;
  CHECK(clocks.look_older_after(second * 10) == -ten_days_ms);
  clocks.wrong_by_ms = 0;
  CHECK(clocks.look_older_by() == 0);
}

TEST_CASE("a clock that is led ahead slowly is believed all the time") {
  Clocks clocks;
  for (int i = 0; i < 100'000; ++i) {
    ++clocks.wrong_by_ms;  // a thousandth
    CHECK(clocks.look_older_after(second) == clocks.wrong_by_ms);
  }
}

TEST_CASE("a jump that nobody saw, because nothing ran, begins its hour when it is seen") {
  Clocks clocks;
  clocks.wrong_by_ms = ten_days_ms;
  clocks.now = clocks.now + hour * 5;
  CHECK(clocks.look_older_by() == 0);
  CHECK(clocks.look_older_after(hour) == ten_days_ms);
}

TEST_CASE("whatever the clock does: while it is right once an hour, nothing looks older by more than a minute") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Clocks clocks;
    const auto pass = [&](Duration time) { clocks.now = clocks.now + Duration{random.between(0, time.nanoseconds)}; };
    for (int spell = 0; spell < 200; ++spell) {
      const Instant wrong_since = clocks.now;
      for (std::uint64_t jumps = random.below(4); jumps > 0; --jumps) {
        const std::int64_t most = random.below(2) == 0 ? 2 * minute_ms : 40 * ten_days_ms;
        clocks.wrong_by_ms = random.between(-most, most);
        for (std::uint64_t turns = random.below(20); turns > 0; --turns) {
          REQUIRE(clocks.look_older_by() <= minute_ms);
          const Instant before = clocks.now;
          pass(second * 300);
          if (clocks.now - wrong_since >= hour) clocks.now = before;
        }
      }
      clocks.wrong_by_ms = 0;
      for (std::uint64_t turns = 1 + random.below(30); turns > 0; --turns) {
        REQUIRE(clocks.look_older_by() <= 0);
        pass(second * 300);
      }
    }
    // And a clock that stays as it is, right or wrong, is believed after an hour.
    clocks.wrong_by_ms = random.between(-ten_days_ms, ten_days_ms);
    for (const Instant end = clocks.now + hour; clocks.now < end; pass(second * 300)) clocks.look_older_by();
    REQUIRE(clocks.look_older_by() == clocks.wrong_by_ms);
  }
}

}  // namespace
}  // namespace highwater
