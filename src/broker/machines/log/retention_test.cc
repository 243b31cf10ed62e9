#include "broker/machines/log/retention.h"

#include <doctest/doctest.h>

#include <vector>

namespace highwater::log {
namespace {

constexpr WallTime now{100'000};

// Segments of 100 bytes and ten offsets each; the newest record of the first is 50 seconds old, of each later one ten
// seconds less.
struct Log {
  std::size_t segments = 4;
  Offset start = 0;
  Offset high_watermark = INT64_MAX;
  std::uint64_t last_size = 100;
  std::int64_t newest_of_first = 50'000;
};

std::vector<Fate> fates(const Log& log, const RetentionLimits& limits) {
  const std::uint64_t size = (log.segments - 1) * 100 + log.last_size;
  Retention retention({log.start, log.high_watermark, size}, limits, now);
  std::vector<Fate> fates;
  for (std::size_t i = 0; i < log.segments; ++i) {
    const bool last = i + 1 == log.segments;
    OldSegment segment{last ? OldSegment::Place::last : OldSegment::Place::before_others,
                       static_cast<Offset>(10 * (i + 1)), last ? log.last_size : 100, std::nullopt};
    Fate fate = retention.judge(segment);
    if (fate == Fate::ask_newest) {
      segment.newest_ms = log.newest_of_first + 10'000 * static_cast<std::int64_t>(i);
      fate = retention.judge(segment);
    }
    if (fate == Fate::stays) break;
    fates.push_back(fate);
  }
  return fates;
}

using Fates = std::vector<Fate>;

TEST_CASE("without limits everything stays") { CHECK(fates({}, {}).empty()); }

TEST_CASE("a segment goes when its newest record is older than the limit, not when it is as old") {
  CHECK(fates({}, {.age_ms = 50'000}).empty());
  CHECK(fates({}, {.age_ms = 49'999}) == Fates{Fate::too_old});
  CHECK(fates({}, {.age_ms = 30'000}) == Fates(2, Fate::too_old));
}

TEST_CASE("the last segment goes too when all of it is old") {
  CHECK(fates({}, {.age_ms = 0}) == Fates(4, Fate::too_old));
  CHECK(fates({.last_size = 0}, {.age_ms = 0}) == Fates(3, Fate::too_old));
}

TEST_CASE("a young segment protects those behind it") {
  Retention retention({0, INT64_MAX, 200}, {.age_ms = 1000}, now);
  OldSegment segment{OldSegment::Place::before_others, 10, 100, 99'500};
  CHECK(retention.judge(segment) == Fate::stays);
}

TEST_CASE("records of the future stay") {
  CHECK(fates({.newest_of_first = 100'001}, {.age_ms = 0}).empty());
  CHECK(fates({.newest_of_first = INT64_MAX - 100'000}, {.age_ms = 0}).empty());
}

TEST_CASE("segments go while the log keeps its size without them") {
  CHECK(fates({}, {.size_bytes = 400}).empty());
  CHECK(fates({}, {.size_bytes = 301}).empty());
  CHECK(fates({}, {.size_bytes = 300}) == Fates{Fate::too_large});
  CHECK(fates({}, {.size_bytes = 150}) == Fates(2, Fate::too_large));
  CHECK(fates({}, {.size_bytes = 0}) == Fates(4, Fate::too_large));
  CHECK(fates({}, {.size_bytes = INT64_MAX}).empty());
}

TEST_CASE("what goes for its age leaves less to go for the size") {
  CHECK(fates({}, {.age_ms = 39'999, .size_bytes = 300}) == Fates{Fate::too_large, Fate::too_old});
  CHECK(fates({}, {.age_ms = 49'999, .size_bytes = 301}) == Fates{Fate::too_old});
}

TEST_CASE("nothing above the high watermark goes") {
  CHECK(fates({.high_watermark = 25}, {.age_ms = 0}) == Fates(2, Fate::too_old));
  CHECK(fates({.high_watermark = 9}, {.size_bytes = 0}).empty());
}

TEST_CASE("what lies below the start goes without limits, but never the last segment") {
  CHECK(fates({.start = 19}, {}) == Fates{Fate::below_start});
  CHECK(fates({.start = 40}, {}) == Fates(3, Fate::below_start));
  CHECK(fates({.start = 20}, {.size_bytes = 100}) == Fates{Fate::below_start, Fate::below_start, Fate::too_large});
}

}  // namespace
}  // namespace highwater::log
