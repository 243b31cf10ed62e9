#include "common/io/linux/read_pacer.h"

#include <doctest/doctest.h>

namespace highwater::io {
namespace {

// Of 1,000 reads, once the sizer has had 1,000 to adapt.
double mean_blocks(ReadSizer& sizer, std::int64_t latency_us, std::int64_t us_per_block) {
  std::size_t sum = 0;
  for (int read = 0; read < 2000; ++read) {
    const std::size_t blocks = sizer.blocks();
    sizer.note(blocks, Duration::from_us(latency_us + (us_per_block * static_cast<std::int64_t>(blocks))));
    if (read >= 1000) sum += blocks;
  }
  return static_cast<double>(sum) / 1000;
}

// Returns the time after 64 MiB, or when the pacing ends.
Instant read_paced(ReadPacer& pacer, Instant now, std::int64_t latency_us, std::int64_t mb_per_s) {
  for (std::size_t sum = 0; sum < (64 << 20) && pacer.is_paced(now);) {
    const std::size_t bytes = pacer.read_bytes();
    const Duration took = Duration::from_us(latency_us + (static_cast<std::int64_t>(bytes) / mb_per_s));
    now = now + took;
    pacer.note_paced_read(now, bytes, took);
    sum += bytes;
  }
  return now;
}

}  // namespace

TEST_CASE("a slow disk stays paced, and a fast one is read freely until ten seconds pass or a read stalls") {
  ReadPacer pacer;
  Instant now = read_paced(pacer, {}, 0, 125);
  CHECK(pacer.is_paced(now));
  now = read_paced(pacer, now, 100, 1000);
  pacer.note_free_read(Duration::from_ms(10));
  CHECK_FALSE(pacer.is_paced(now + Duration::from_seconds(9)));
  CHECK(pacer.is_paced(now + Duration::from_seconds(10)));
  pacer.note_free_read(Duration::from_ms(50));
  CHECK(pacer.is_paced(now));
}

TEST_CASE("a fast disk with a long latency is not taken for a slow one") {
  ReadPacer pacer;
  CHECK_FALSE(pacer.is_paced(read_paced(pacer, {}, 1000, 1000)));
}

TEST_CASE("reads are short where their size decides their time, and long on a fast or a distant disk") {
  ReadSizer sizer;
  CHECK(mean_blocks(sizer, 50, 60) > 7);
  CHECK(mean_blocks(sizer, 0, 1050) < 1.1);
  CHECK(mean_blocks(sizer, 20'000, 1000) > 7);
  CHECK(mean_blocks(sizer, 200, 1050) < 1.1);
}

}  // namespace highwater::io
