#include "broker/machines/replica/disk_reserve.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <vector>

namespace highwater::replica {
namespace {

using Report = DiskReserve::Report;

constexpr std::int64_t mib = 1 << 20;
constexpr std::int64_t gib = 1024 * mib;

// A disk whose reserve file follows the decisions.
struct ModelDisk {
  explicit ModelDisk(std::int64_t total, std::int64_t configured = DiskReserve::automatic) : reserve(configured) {
    sample.total_bytes = sample.free_bytes = total;
    step();
    step();
  }

  Report step() {
    sample.time = sample.time + Duration::from_seconds(1);
    const Report report = reserve.update(sample);
    sample.free_bytes -= reserve.wanted_file_bytes() - sample.file_bytes;
    sample.file_bytes = reserve.wanted_file_bytes();
    REQUIRE(sample.free_bytes >= 0);
    return report;
  }
  Report step_with_free(std::int64_t bytes) {
    sample.free_bytes = bytes;
    return step();
  }

  DiskReserve reserve;
  DiskReserve::Sample sample;
};

TEST_CASE("the reserve grows with the disk, and the floors keep their order") {
  struct Case {
    std::int64_t total, reserve, file;
  };
  for (const Case& one :
       {Case{8 * mib, mib, 3 * mib / 2}, Case{26 * mib, 2 * mib, 3 * mib}, Case{gib, 64 * mib, 6 * mib},
        Case{8 * gib, 512 * mib, 24 * mib}, Case{100'000 * gib, 512 * mib, 24 * mib}}) {
    const ModelDisk disk(one.total);
    const SpaceFloors floors = disk.reserve.floors();
    CHECK(floors.producers == one.reserve);
    CHECK(disk.sample.file_bytes == one.file);
    CHECK(disk.reserve.usable_bytes() == one.total - one.reserve - one.file);
    CHECK((floors.producers > floors.followers && floors.followers >= floors.rewrites));
    CHECK((floors.rewrites > floors.coordinators && floors.coordinators > 0));
  }
}

TEST_CASE("a configured reserve holds even if it exceeds the disk") {
  CHECK(ModelDisk(100 * gib, 20 * gib).reserve.floors().producers == 20 * gib);
  CHECK(ModelDisk(gib, INT64_MAX).reserve.is_full());
}

TEST_CASE("the file has room for a replay of the journal and for a start") {
  ModelDisk disk(100 * gib);
  for (const std::int64_t journal : {mib, 9 * mib, 255 * mib}) {
    disk.sample.journal_bytes = journal;
    disk.step();
    CHECK(disk.sample.file_bytes > journal + (16 * mib));
  }
}

TEST_CASE("producers are refused at the reserve, and resume a step above it") {
  ModelDisk disk(32 * mib);
  CHECK(disk.step_with_free((2 * mib) + 1) == Report::filling);
  CHECK(disk.step_with_free(2 * mib) == Report::full);
  CHECK(disk.step_with_free(3 * mib) == Report::none);
  CHECK(disk.reserve.usable_bytes() == 0);
  CHECK(disk.reserve.time_until_full() == Duration{});
  CHECK(disk.reserve.floors().producers == 3 * mib);
  CHECK(disk.sample.file_bytes == 3 * mib);
  CHECK(disk.step_with_free((3 * mib) + 1) == Report::writable);
  CHECK(disk.reserve.floors().producers == 2 * mib);
}

TEST_CASE("a refusal between two samples lasts, unless space has returned") {
  ModelDisk close(32 * mib), freed(32 * mib);
  close.sample.was_refusing = freed.sample.was_refusing = true;
  CHECK(close.step_with_free((2 * mib) + 4096) == Report::full);
  freed.step_with_free(20 * mib);
  CHECK(!freed.reserve.is_full());
}

TEST_CASE("another program gets the file in steps, and never the last one") {
  ModelDisk disk(100 * gib);
  std::vector<std::int64_t> held;
  for (int i = 0; i < 4; ++i) {
    disk.step_with_free(0);
    CHECK(disk.sample.free_bytes == 0);  // the program may still be writing
    disk.step();
    held.push_back(disk.sample.file_bytes / mib);
  }
  CHECK(held == std::vector<std::int64_t>{16, 8, 8, 8});
  disk.step_with_free(gib);
  CHECK(disk.sample.file_bytes == 24 * mib);
}

TEST_CASE("released space is only for coordinators and the metadata log") {
  ModelDisk disk(32 * mib);
  disk.step_with_free(mib - 1);
  disk.step();
  disk.step();
  REQUIRE(disk.sample.file_bytes == 2 * mib);
  CHECK(disk.sample.free_bytes <= disk.reserve.floors().rewrites);
  CHECK(disk.sample.free_bytes > disk.reserve.floors().coordinators);
}

TEST_CASE("deletions are hurried until five minutes after the disk was full") {
  ModelDisk disk(100 * gib);
  CHECK(!disk.reserve.is_reclaiming());
  disk.step_with_free(100 * mib);
  std::int64_t seconds = 0;
  for (; disk.reserve.is_reclaiming(); ++seconds) disk.step_with_free(50 * gib);
  CHECK(seconds == 300);
}

TEST_CASE("a shortage begins before the space is low, and freeing it makes a full disk writable") {
  for (const std::int64_t total : {26 * mib, gib, 100 * gib, 100'000 * gib}) {
    CAPTURE(total);
    ModelDisk disk(total);
    CHECK(disk.reserve.shortage_bytes() == 0);
    while (disk.reserve.shortage_bytes() == 0) disk.step_with_free(disk.sample.free_bytes / 20 * 19);
    CHECK(disk.reserve.is_reclaiming());
    CHECK(!disk.reserve.is_low());
    CHECK(disk.reserve.usable_bytes() <= 8 * gib);
    disk.step_with_free(disk.reserve.floors().producers);
    REQUIRE(disk.reserve.is_full());
    CHECK(disk.step_with_free(disk.sample.free_bytes + disk.reserve.shortage_bytes()) == Report::writable);
    CHECK(disk.reserve.shortage_bytes() == 0);
  }
}

TEST_CASE("a disk that fills steadily is reported hours ahead, every ten minutes") {
  ModelDisk disk(100 * gib);
  std::vector<std::int64_t> seconds_ahead;
  while (!disk.reserve.is_full())
    if (disk.step_with_free(disk.sample.free_bytes - (4 * mib)) == Report::filling) {
      seconds_ahead.push_back(disk.reserve.usable_bytes() / (4 * mib));
      const std::int64_t expected = disk.reserve.time_until_full().value_or(Duration{}).ms() / 1000;
      CHECK(std::abs(expected - seconds_ahead.back()) <= 1);
    }
  REQUIRE(seconds_ahead.size() > 2);
  CHECK(seconds_ahead[0] > 5 * 3600);
  CHECK(seconds_ahead[0] - seconds_ahead[1] == 600);
}

TEST_CASE("the rise and fall of retention is no trend, but a new load is") {
  ModelDisk disk(100 * gib);
  for (std::int64_t second = 0; second < 7200; ++second) {
    const Report report = disk.step_with_free((99 * gib) - (second % 300 * 20 * mib));
    REQUIRE(report == Report::none);
  }
  CHECK(!disk.reserve.time_until_full().has_value());
  std::int64_t seconds = 0;
  while (disk.step_with_free(disk.sample.free_bytes - (200 * mib)) != Report::filling) ++seconds;
  CHECK(seconds < 120);
  // The first estimate is too long, since its window began before the load.
  while (disk.step_with_free(disk.sample.free_bytes - (200 * mib)) != Report::filling) ++seconds;
  CHECK(seconds < 120);
  const Duration left = disk.reserve.time_until_full().value_or(Duration{});
  CHECK(left < Duration::from_seconds(2 * disk.reserve.usable_bytes() / (200 * mib)));
}

}  // namespace
}  // namespace highwater::replica
