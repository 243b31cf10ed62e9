#include "broker/engine/log/storage/disk/sync_times.h"

#include <doctest/doctest.h>

namespace highwater::engine {

TEST_CASE("sync times show a disk that stays slow, but not one pause") {
  SyncTimes times;
  Instant now;
  const auto run_syncs = [&](int count, Duration each) {
    for (int i = 0; i < count; ++i, now = now + each) times.record(now, now + each);
  };
  const Duration fast = Duration::from_ms(2);
  const Duration slow = Duration::from_ms(1700);
  CHECK(!times.summarize(now).last.has_value());
  run_syncs(2000, fast);
  for (int i = 0; i < 20; ++i) times.record(now + Duration::from_ms(300 * i), now + Duration::from_seconds(10));
  now = now + Duration::from_seconds(10);
  CHECK(times.summarize(now).recent == fast);

  run_syncs(5, slow);
  CHECK(times.summarize(now).recent == slow);
  const SyncTimes::Summary idle = times.summarize(now + Duration::from_seconds(31));
  CHECK(!idle.recent.has_value());
  CHECK(idle.last == slow);
  run_syncs(1000, fast);
  CHECK(times.summarize(now).recent == fast);
}

}  // namespace highwater::engine
