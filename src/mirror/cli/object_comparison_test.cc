#include "mirror/cli/object_comparison.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

#include "mirror/inventory/connector_plan.h"

namespace highwater::mirror_cli {
namespace {

using mirroring::GroupOffsets;
using mirroring::Item;
using tools::comparison::Part;
using tools::comparison::Verdict;

GroupOffsets group_offset(std::int64_t offset) {
  return offset < 0 ? GroupOffsets() : GroupOffsets{{{"t", 0}, {offset, ""}}};
}

// A negative offset is none.
Part compared_group(std::int64_t given, std::int64_t target, std::int64_t source, Ending ending,
                    std::int64_t end = 100) {
  const Item item{.version = mirroring::checksums_text(mirroring::checksums_of(group_offset(given)))};
  Part part;
  compare_group({"g", group_offset(source), group_offset(target), {}, &item}, {{{"t", 0}, {0, end}}}, {{"t", ending}},
                part);
  return part;
}

Verdict compared_connector(int given, int target, int source, Ending ending) {
  const auto at = [](int position) {
    return mirroring::ConnectorOffsets{{"{}", {Json::object(), Json::object({{"position", position}})}}};
  };
  const Item item{.version = mirroring::offsets_checksum(at(given))};
  Part part;
  compare_connector("c", at(source), at(target), &item, ending, part);
  return part.verdict;
}

}  // namespace

TEST_CASE("a group that moves while report, target and source are read is never different") {
  for (unsigned seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::int64_t source = -1, end = 0, target = -1;
    const auto pass_time = [&] {
      for (auto steps = random() % 4; steps > 0; --steps) {
        const auto what = random() % 3;
        if (what == 0) source += 1 + static_cast<std::int64_t>(random() % 3);
        if (what == 1) end += static_cast<std::int64_t>(random() % 4);
        if (what == 2) target = std::min(source, end);
      }
    };
    for (int round = 0; round < 10; ++round) {
      const std::int64_t given = target;
      pass_time();
      const std::int64_t seen_target = target;
      pass_time();
      const std::int64_t seen_source = source;
      pass_time();
      REQUIRE(compared_group(given, seen_target, seen_source, Ending::none, end).verdict == Verdict::equal);
    }
  }
}

TEST_CASE("a group that was moved on the target is different, in either direction") {
  for (const std::int64_t target : {-1, 5, 15})
    CHECK(compared_group(10, target, 10, Ending::none).verdict == Verdict::different);
  CHECK(compared_group(10, 10, -1, Ending::none).verdict == Verdict::different);
  CHECK(compared_group(10, 10, 30, Ending::none).lag == 20);
}

TEST_CASE("after a promotion the target's consumers may go on, but not the source's") {
  CHECK(compared_group(10, 50, 10, Ending::promoted).verdict == Verdict::equal);
  CHECK(compared_group(10, 10, 100, Ending::promoted).verdict == Verdict::different);
  CHECK(compared_group(10, 50, 50, Ending::promoted).verdict == Verdict::different);
  CHECK(compared_group(10, 50, 30, Ending::promoted).verdict == Verdict::different);
  CHECK(compared_group(10, 10, 30, Ending::failed_over).verdict == Verdict::equal);
  CHECK(compared_group(10, 50, 30, Ending::reversed).verdict == Verdict::equal);
  CHECK(compared_connector(1, 5, 1, Ending::promoted) == Verdict::equal);
  CHECK(compared_connector(1, 5, 5, Ending::promoted) == Verdict::different);
  CHECK(compared_connector(1, 1, 1, Ending::promoted) == Verdict::equal);
  CHECK(compared_connector(1, 5, 2, Ending::promoted) == Verdict::different);
  CHECK(compared_connector(1, 5, 1, Ending::none) == Verdict::different);
  CHECK(compared_connector(1, 2, 3, Ending::none) == Verdict::equal);
}

}  // namespace highwater::mirror_cli
