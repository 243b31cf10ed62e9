// Chooses the size of the reads of a slow disk, which producers use too. A sync may have to wait for the read that is
// under way, so that read should be short. But on a disk with a long latency, larger reads take hardly longer, and
// small ones could keep a follower from ever catching up. So the size doubles as long as a read takes at most a
// millisecond, or half as long again as the smallest. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/foundation/base/time.h"

namespace highwater::io {

class ReadSizer {
 public:
  static constexpr std::size_t blocks_max = 8;

  // Of the next read. Now and then it is one block, or twice the current size, to measure these.
  std::size_t blocks() const {
    if (reads_ % smallest_every == 0) return 1;
    return reads_ >= next_probe_ && blocks_ < blocks_max ? 2 * blocks_ : blocks_;
  }

  void note(std::size_t blocks, Duration took) {
    ++reads_;
    if (blocks > blocks_) next_probe_ = reads_ + probe_every;
    if (blocks == 1) {
      smallest_ = smallest_ == 0 ? took.nanoseconds : averaged(smallest_, took);
    } else if (blocks == 2 * blocks_ && took.nanoseconds <= limit()) {
      blocks_ = blocks;
      current_ = took.nanoseconds;
      next_probe_ = reads_ + probe_again_after;
    } else if (blocks == blocks_) {
      current_ = averaged(current_, took);
      if (current_ <= limit()) return;
      blocks_ /= 2;
      current_ = limit();
    }
  }

 private:
  static constexpr std::uint64_t smallest_every = 16;
  static constexpr std::uint64_t probe_every = 256;
  static constexpr std::uint64_t probe_again_after = 8;

  static std::int64_t averaged(std::int64_t average, Duration took) { return ((3 * average) + took.nanoseconds) / 4; }
  std::int64_t limit() const { return std::max(Duration::from_ms(1).nanoseconds, smallest_ * 3 / 2); }

  std::size_t blocks_ = 1;
  std::int64_t smallest_ = 0;  // average time of one block, in ns
  std::int64_t current_ = 0;   // of blocks_
  std::uint64_t reads_ = 0;
  std::uint64_t next_probe_ = probe_again_after;
};

}  // namespace highwater::io
