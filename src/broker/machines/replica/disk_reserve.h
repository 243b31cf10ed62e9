// Decides, for one directory, how much free space each kind of writer must leave and how large the reserve file is.
// Pure. All sizes are bytes. See docs/cluster/disks.md#full-disks.
//
// The reserve has two parts. Free space that producers may not use covers a disk that they fill. A file, which is
// released in steps, covers a disk that another program fills.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/machines/replica/fill_forecast.h"
#include "common/foundation/base/time.h"

namespace highwater::replica {

// A writer is refused while the free space is at or below its floor. Each is at least as high as the next.
struct SpaceFloors {
  std::int64_t producers = INT64_MIN;
  std::int64_t followers = INT64_MIN;  // and the creation of partitions
  std::int64_t rewrites = INT64_MIN;   // compaction and repair, which free the old segments afterwards
  std::int64_t coordinators = INT64_MIN;
};

class DiskReserve {
 public:
  static constexpr std::int64_t automatic = -1;

  struct Sample {
    Instant time;
    std::int64_t total_bytes = 0;
    std::int64_t free_bytes = 0;
    std::int64_t file_bytes = 0;     // of the reserve file
    std::int64_t journal_bytes = 0;  // a replay needs at most as much
    bool was_refusing = false;       // producers have used up the space of the last sample
  };
  enum class Report : std::uint8_t { none, filling, full, writable };

  // `configured` is highwater.disk.reserve.bytes: positive, or automatic.
  explicit DiskReserve(std::int64_t configured) : configured_(configured) {}

  // Returns what to log. The methods below describe the last sample.
  Report update(const Sample& sample);

  SpaceFloors floors() const;
  // The size that the file should get now.
  std::int64_t wanted_file_bytes() const;
  std::int64_t file_bytes() const { return last_.file_bytes; }
  // What producers may still write.
  std::int64_t usable_bytes() const { return is_full_ ? 0 : headroom(); }
  bool is_full() const { return is_full_; }
  bool is_low() const;
  // What to free of data that is expired or safe elsewhere, so that the space does not get low.
  std::int64_t shortage_bytes() const;
  // During a shortage, and for five minutes after the disk was full, so that a deletion frees all its space and not
  // only enough for producers to resume.
  bool is_reclaiming() const;
  // Nothing while the free space is not falling.
  std::optional<Duration> time_until_full() const;

 private:
  std::int64_t reserve_bytes() const;
  std::int64_t step_bytes() const;
  std::int64_t whole_file_bytes() const;
  std::int64_t missing_bytes() const;
  std::int64_t low_bytes() const;
  std::int64_t headroom() const { return last_.free_bytes - reserve_bytes() - missing_bytes(); }

  std::int64_t configured_;
  Sample last_;
  bool is_full_ = false;  // true whenever headroom() <= 0
  std::optional<Instant> last_full_;
  std::optional<Instant> exhausted_since_;  // less than a step has been free, and the file has kept its size
  FillForecast forecast_;
  FillForecast::Estimate estimate_;
  // The last warning is repeated after an interval, or when half of the time that it named is left.
  std::optional<Instant> warned_at_;
  Duration warned_time_left_;
};

}  // namespace highwater::replica
