#include "broker/machines/tiering/copy_lag.h"

#include <doctest/doctest.h>

#include "common/foundation/base/random.h"

namespace highwater::tiering {

TEST_CASE("a segment is uploaded when either copy lag has passed") {
  constexpr WallTime now{10'000};
  CHECK(copy_time({}, {}, now) == CopyTime::now);
  CHECK(copy_time({.ms = 500, .bytes = 0}, {}, now) == CopyTime::now);
  CHECK(copy_time({.ms = 0, .bytes = 100}, {}, now) == CopyTime::now);

  constexpr CopyLag both{.ms = 500, .bytes = 100};
  CHECK(copy_time(both, {100, {}}, now) == CopyTime::now);
  CHECK(copy_time(both, {99, {}}, now) == CopyTime::ask_newest);
  CHECK(copy_time(both, {99, 9'501}, now) == CopyTime::later);
  CHECK(copy_time(both, {99, 9'500}, now) == CopyTime::now);
  CHECK(copy_time(both, {99, 10'000}, now) == CopyTime::later);
  CHECK(copy_time(both, {99, 10'001}, now) == CopyTime::now);

  CHECK(copy_time({.ms = -1, .bytes = 100}, {99, {}}, now) == CopyTime::later);
  CHECK(copy_time({.ms = -1, .bytes = -1}, {UINT64_MAX, 0}, now) == CopyTime::later);
  CHECK(copy_time({.ms = INT64_MAX, .bytes = -1}, {UINT64_MAX, 0}, now) == CopyTime::later);
}

TEST_CASE("retention replaces a copy lag of -1, and lowers a longer one") {
  CHECK(CopyLag{-1, -1}.within({70, 80}) == CopyLag{70, 80});
  CHECK(CopyLag{-1, -1}.within({}) == CopyLag{-1, -1});
  CHECK(CopyLag{7, 8}.within({}) == CopyLag{7, 8});
  CHECK(CopyLag{7, 800}.within({70, 80}) == CopyLag{7, 80});
  CHECK(CopyLag{0, -1}.within({}) == CopyLag{0, -1});
}

TEST_CASE("no copy lag delays a segment that retention waits for") {
  constexpr WallTime now{100};
  Random random(1);
  int awaited = 0;
  int delayed = 0;
  for (int round = 0; round < 5000; ++round) {
    const log::RetentionLimits limits{random.between(-1, 9), random.between(-1, 9)};
    const CopyLag lag = CopyLag{random.between(-1, 12), random.between(-1, 12)}.within(limits);
    const WaitingSegment segment{static_cast<std::uint64_t>(random.between(0, 9)), now.ms - random.between(0, 9)};
    log::Retention retention({.high_watermark = 9, .size_bytes = 5 + segment.newer_bytes, .uploaded_end = 0}, limits,
                             now);
    const log::Fate fate = retention.judge({.end = 5, .size_bytes = 5, .newest_ms = segment.newest_ms});
    const CopyTime time = copy_time(lag, segment, now);
    REQUIRE((fate == log::Fate::stays || (fate == log::Fate::awaits_upload && time == CopyTime::now)));
    awaited += fate == log::Fate::awaits_upload ? 1 : 0;
    delayed += time == CopyTime::later ? 1 : 0;
  }
  CHECK(awaited > 100);
  CHECK(delayed > 100);
}

}  // namespace highwater::tiering
