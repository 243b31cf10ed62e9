#include "broker/machines/recovery/readability.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>

#include "common/foundation/base/random.h"

namespace highwater::recovery {
namespace {

using Pieces = std::vector<LogPiece>;

TEST_CASE("a readable piece covers the faults of others, and what lies below the start does not count") {
  CHECK(find_unreadable({5, 20, false, {{0, 5, Access::damaged}, {5, 12}, {8, 15, Access::no_key}, {10, 20}}}).empty());
  CHECK(find_unreadable({0, 20, false, {{0, 5, Access::archived}, {5, 8, Access::archived}, {10, 20}}}) ==
        Pieces{{0, 8, Access::archived}, {8, 10, Access::missing}});
}

TEST_CASE("records of a copy that the log lacks are unreadable, also when it has reused their offsets") {
  CHECK(find_unreadable({0, 0, false, {{0, 700}}}) == Pieces{{0, 700, Access::not_in_log}});
  CHECK(find_unreadable({0, 900, false, {{0, 900}, {0, 700, Access::not_in_log}}}) ==
        Pieces{{0, 700, Access::not_in_log}});
}

TEST_CASE("a suspect log is unreadable even if it is empty") {
  CHECK(find_unreadable({3, 3, true}) == Pieces{{3, 3, Access::suspect}});
}

TEST_CASE("exactly the offsets are named that no readable piece of the log has") {
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    CheckedLog log{.start = random.between(0, 10), .end = random.between(10, 30)};
    for (std::int64_t left = random.between(0, 8); left > 0; --left) {
      const Offset begin = random.between(0, 30);
      log.pieces.push_back(
          {begin, begin + random.between(0, 15), random.below(3) == 0 ? Access::damaged : Access::readable});
    }
    const Pieces found = find_unreadable(log);
    for (Offset offset = 0; offset < 50; ++offset) {
      const auto has = [offset](const LogPiece& piece) { return piece.begin <= offset && offset < piece.end; };
      const auto serves = [&has](const LogPiece& piece) { return has(piece) && piece.access == Access::readable; };
      const bool is_lost =
          offset < log.end ? std::ranges::none_of(log.pieces, serves) : std::ranges::any_of(log.pieces, has);
      REQUIRE(std::ranges::count_if(found, has) == (offset >= log.start && is_lost ? 1 : 0));
    }
  }
}

}  // namespace
}  // namespace highwater::recovery
