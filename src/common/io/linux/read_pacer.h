// Decides whether a disk is fast enough for the kernel's read-ahead. On a slow one, read-ahead fills the queue, and
// each sync waits behind it. So a disk starts with one short read at a time, and is read freely for a while if those
// were fast. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/time.h"
#include "common/io/linux/read_sizer.h"

namespace highwater::io {

class ReadPacer {
 public:
  static constexpr std::size_t block_bytes = std::size_t{128} << 10;

  bool is_paced(Instant now) const { return now >= free_until_; }
  // Of the next paced read.
  std::size_t read_bytes() const { return sizer_.blocks() * block_bytes; }

  // All of its bytes came from the disk.
  void note_paced_read(Instant now, std::size_t bytes, Duration took) {
    sizer_.note(bytes / block_bytes, took);
    bytes_ += static_cast<std::int64_t>(bytes);
    time_ = time_ + took;
    if (bytes_ < sample_bytes) return;
    if (time_.nanoseconds <= bytes_ * fast_nanoseconds_per_byte) free_until_ = now + free_period;
    bytes_ = 0;
    time_ = {};
  }
  void note_free_read(Duration took) {
    if (took >= free_read_max) free_until_ = {};
  }

 private:
  static constexpr std::int64_t sample_bytes = 4 << 20;
  static constexpr std::int64_t fast_nanoseconds_per_byte = 4;  // 250 MB/s
  static constexpr Duration free_period = Duration::from_seconds(10);
  static constexpr Duration free_read_max = Duration::from_ms(50);

  ReadSizer sizer_;
  std::int64_t bytes_ = 0;  // of the current sample
  Duration time_;
  Instant free_until_;
};

}  // namespace highwater::io
