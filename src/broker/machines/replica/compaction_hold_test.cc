#include "broker/machines/replica/compaction_hold.h"

#include <doctest/doctest.h>

namespace highwater::replica {

TEST_CASE("compaction waits only for a copy that needs it, advances, and keeps the log bounded") {
  const auto minute = [](std::int64_t count) { return Instant{} + Duration::from_seconds(60 * count); };
  const CompactionHold::Log brief{100, 1 << 20, 1 << 20};
  const CompactionHold::Log daily{86'400'000, 1 << 20, 1 << 20};
  CompactionHold hold(minute(0));
  CHECK(hold.holds(brief, minute(0)));
  CHECK_FALSE(hold.holds(daily, minute(0)));
  CHECK_FALSE(hold.holds({100, 1 << 20, std::uint64_t{2} << 30}, minute(0)));
  hold.on_position(5, minute(1));
  hold.on_position(5, minute(4));
  CHECK_FALSE(hold.holds(brief, minute(4)));
  hold.on_position(6, minute(360));
  CHECK(hold.holds(daily, minute(360)));
}

}  // namespace highwater::replica
