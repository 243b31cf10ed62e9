#include "cli/verify/comparison.h"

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

TEST_CASE("every replica that differs is named, also in what is aborted") {
  ReplicaComparison comparison(Compaction::off);
  const LogEntry aborted{.offset = 4, .visibility = Visibility::aborted};
  const std::array<ReplicaComparison::Held, 3> held{{{1, LogEntry{.offset = 4}}, {2, aborted}, {3, std::nullopt}}};
  CHECK(comparison.compare(held) == "offset 4 is aborted on broker 2 but not on broker 1; broker 3 lacks offset 4");
  CHECK_FALSE(compare_two(comparison, aborted, LogEntry{.offset = 4, .visibility = Visibility::unknown}).has_value());
}

TEST_CASE("an aborted record does not explain a missing one") {
  ReplicaComparison comparison(Compaction::on);
  CHECK_FALSE(compare_two(comparison, {.offset = 0, .key = 5}, std::nullopt).has_value());
  const LogEntry aborted{.offset = 1, .key = 5, .may_vanish = true, .overwrites = false};
  CHECK_FALSE(compare_two(comparison, aborted, std::nullopt).has_value());
  CHECK(comparison.unexplained() == "broker 2 lacks offset 0");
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
