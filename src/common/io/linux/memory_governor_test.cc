#include "common/io/linux/memory_governor.h"

#include <doctest/doctest.h>

#include <fstream>

#include "common/io/linux/test_support.h"

namespace highwater::io {

TEST_CASE("counted state raises the pressure before the next measurement") {
  MemoryGauge gauge(100 << 20);
  gauge.record_total(50 << 20);
  CHECK(gauge.pressure() == MemoryPressure::none);
  {
    CountedVector<StateKind::offsets, char> state;
    state.reserve(31 << 20);
    CHECK(gauge.pressure() == MemoryPressure::refuse_new);
    CHECK(largest_memory_users(gauge) == "other 50 MiB, offsets 31 MiB");
  }
  CHECK(gauge.pressure() == MemoryPressure::none);
  CHECK(gauge.has_reached(MemoryPressure::exhausted, 40 << 20));
  CHECK_FALSE(MemoryGauge::unlimited().has_reached(MemoryPressure::shrink_caches, INT32_MAX));
}

TEST_CASE("a process near its limit is measured more often") {
  MemoryGauge gauge(std::int64_t{8} << 30);
  gauge.record_total(0);
  CHECK(measuring_interval(gauge) == Duration::from_seconds(1));
  gauge.record_total(gauge.limit() + 1);
  CHECK(measuring_interval(gauge) == Duration::from_ms(10));
}

TEST_CASE("the page cache does not count as memory in use") {
  const TemporaryFolder folder;
  const MemoryCgroup group{folder.path(), 1000};
  std::ofstream(folder.path() + "/memory.stat") << "anon 100\nfile 800\nshmem 20\nsock 3\nslab_reclaimable 50\n";
  CHECK(group.read_unreclaimable_bytes() == 123);
  std::ofstream(folder.path() + "/memory.stat") << "rss 5\nshmem 7\ntotal_cache 800\ntotal_rss 100\ntotal_shmem 20\n";
  CHECK(group.read_unreclaimable_bytes() == 120);
}

}  // namespace highwater::io
