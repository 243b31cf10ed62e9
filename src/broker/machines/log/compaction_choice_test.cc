#include "broker/machines/log/compaction_choice.h"

#include <doctest/doctest.h>

#include <vector>

namespace highwater::log {
namespace {

constexpr WallTime now{100'000};

// Five closed segments of 100 bytes and ten offsets each; their records are 50, 40, 30, 20 and 10 seconds old.
struct Log {
  std::optional<Offset> cleaned_to;
  Offset start = 0;
  Offset settled_end = 1000;
  std::size_t segments = 5;
};

DirtyPart dirty_part(const Log& log, const CompactionRules& rules = {}) {
  std::vector<ClosedSegment> closed;
  for (std::size_t i = 0; i < log.segments; ++i) {
    const auto time = static_cast<std::int64_t>(50'000 + i * 10'000);
    closed.push_back({.base = static_cast<Offset>(10 * i), .size_bytes = 100, .newest_ms = time, .first_ms = time});
  }
  return find_dirty({.start = log.start,
                     .end = 1000,
                     .closed_end = static_cast<Offset>(10 * log.segments),
                     .settled_end = log.settled_end,
                     .cleaned_to = log.cleaned_to,
                     .closed = closed},
                    rules, now);
}

TEST_CASE("a log that was never compacted is dirty up to the segment that is written to") {
  const DirtyPart part = dirty_part({});
  CHECK(part.begin == 0);
  CHECK(part.end == 50);
  CHECK(part.dirty_bytes == 500);
  CHECK(part.ratio() == 1.0);
  CHECK(part.is_due({}));
}

TEST_CASE("what was compacted is clean, and the share of the rest decides") {
  const DirtyPart part = dirty_part({.cleaned_to = 30});
  CHECK(part.clean_bytes == 300);
  CHECK(part.dirty_bytes == 200);
  CHECK_FALSE(part.is_due({}));
  CHECK_FALSE(part.is_due({.min_dirty_ratio = 0.4}));
  CHECK(part.is_due({.min_dirty_ratio = 0.39}));
}

TEST_CASE("with nothing dirty nothing is due") {
  const DirtyPart part = dirty_part({.cleaned_to = 50});
  CHECK(part.dirty_bytes == 0);
  CHECK_FALSE(part.is_due({.min_dirty_ratio = 0}));
  CHECK_FALSE(dirty_part({.segments = 0}).is_due({.min_dirty_ratio = 0}));
}

TEST_CASE("a segment that reaches above what is decided stays as it is") {
  CHECK(dirty_part({.settled_end = 20}).end == 20);
  CHECK(dirty_part({.settled_end = 29}).end == 20);
  CHECK(dirty_part({.settled_end = 9}).dirty_bytes == 0);
}

TEST_CASE("a segment with young records stays, with all behind it") {
  const CompactionRules rules{.min_lag_ms = 25'000};
  CHECK(dirty_part({}, rules).end == 30);
  CHECK(dirty_part({}, {.min_lag_ms = 60'000}).dirty_bytes == 0);
}

TEST_CASE("records older than the maximum lag are due whatever their share") {
  const CompactionRules rules{.min_dirty_ratio = 1, .max_lag_ms = 35'000};
  CHECK(dirty_part({.cleaned_to = 10}, rules).is_due(rules));
  CHECK_FALSE(dirty_part({.cleaned_to = 20}, rules).is_due(rules));
  CHECK_FALSE(dirty_part({.cleaned_to = 50}, rules).is_due(rules));
}

TEST_CASE("where the last pass ended counts only within the log") {
  CHECK(dirty_part({.cleaned_to = 5, .start = 20}).begin == 20);
  CHECK(dirty_part({.cleaned_to = 2000}).begin == 0);
}

TEST_CASE("a pass may end within a segment, which then counts for both parts") {
  const DirtyPart part = dirty_part({.cleaned_to = 35});
  CHECK(part.clean_bytes == 400);
  CHECK(part.dirty_bytes == 200);
}

std::vector<std::size_t> groups(const std::vector<ClosedSegment>& segments, Offset end, std::uint64_t bytes_max) {
  return group_segments(segments, end, bytes_max);
}

using Groups = std::vector<std::size_t>;

TEST_CASE("small segments become one as long as it is not too large") {
  const std::vector<ClosedSegment> segments{{0, 40}, {10, 50}, {20, 30}, {30, 100}, {40, 10}, {50, 10}};
  CHECK(groups(segments, 60, 100) == Groups{2, 1, 1, 2});
  CHECK(groups(segments, 60, 1) == Groups{1, 1, 1, 1, 1, 1});
  CHECK(groups({}, 60, 100).empty());
}

TEST_CASE("offsets of one segment fit its indexes, but empty segments say nothing of offsets") {
  constexpr Offset gap = Offset{1} << 30;
  CHECK(groups({{0, 10}, {gap, 10}, {2 * gap, 10}, {3 * gap, 10}}, 4 * gap, 1000) == Groups{2, 2});
  CHECK(groups({{0, 10}, {gap, 0}, {2 * gap, 0}, {3 * gap, 0}}, 4 * gap, 1000) == Groups{4});
}

TEST_CASE("compaction becomes urgent when the dirty part outgrows the clean one") {
  constexpr std::uint64_t gib = std::uint64_t{1} << 30;
  CHECK(compaction_urgency(0, gib / 32) == 1);
  CHECK(compaction_urgency(100 * gib, 100 * gib) == 1);
  CHECK(compaction_urgency(100 * gib, 300 * gib) == 9);
  CHECK(compaction_urgency(0, gib) == 32);
}

}  // namespace
}  // namespace highwater::log
