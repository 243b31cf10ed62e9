#include "broker/recovery/integrity/read_sizer.h"

#include <doctest/doctest.h>

namespace highwater::engine {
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

}  // namespace

TEST_CASE("reads are short where their size decides their time, and long on a fast or a distant disk") {
  ReadSizer sizer;
  CHECK(mean_blocks(sizer, 50, 60) > 7);
  CHECK(mean_blocks(sizer, 0, 1050) < 1.1);
  CHECK(mean_blocks(sizer, 20'000, 1000) > 7);
  CHECK(mean_blocks(sizer, 200, 1050) < 1.1);
}

}  // namespace highwater::engine
