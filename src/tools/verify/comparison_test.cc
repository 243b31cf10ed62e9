#include "tools/verify/comparison.h"

#include <doctest/doctest.h>

#include <array>

namespace highwater::tools {
namespace {

std::optional<std::string> compare_two(ReplicaComparison& comparison, LogEntry first, std::optional<LogEntry> second) {
  return comparison.compare(std::array<ReplicaComparison::Held, 2>{{{1, first}, {2, second}}});
}

TEST_CASE("without compaction every batch must be on every replica") {
  ReplicaComparison comparison(Compaction::off);
  CHECK_FALSE(compare_two(comparison, {0, 7}, LogEntry{0, 7}).has_value());
  CHECK(compare_two(comparison, {1, 7}, LogEntry{1, 8}) == "brokers 1 and 2 differ at offset 1");
  CHECK(compare_two(comparison, {2, 7}, std::nullopt) == "broker 2 lacks offset 2");
}

TEST_CASE("a compacted replica may lack only what was overwritten or may vanish") {
  ReplicaComparison comparison(Compaction::on);
  CHECK_FALSE(compare_two(comparison, {.offset = 0, .key = 5}, std::nullopt).has_value());
  CHECK_FALSE(compare_two(comparison, {.offset = 1, .key = 6}, std::nullopt).has_value());
  CHECK(comparison.unexplained() == "broker 2 lacks offset 0");
  CHECK_FALSE(compare_two(comparison, {.offset = 2, .key = 5}, LogEntry{.offset = 2, .key = 5}).has_value());
  CHECK(comparison.unexplained() == "broker 2 lacks offset 1");
  CHECK_FALSE(compare_two(comparison, {.offset = 3, .key = 6, .may_vanish = true}, std::nullopt).has_value());
  CHECK_FALSE(comparison.unexplained().has_value());
}

}  // namespace
}  // namespace highwater::tools
