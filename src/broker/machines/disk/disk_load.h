// What the finished writes of all cores show about one disk: whether it has a backlog, how fast it is, and whether it
// has operations to spare. See docs/dev/decisions/0025-a-scheduler-for-each-disk.md.
#pragma once

#include <cstdint>

#include "common/foundation/base/time.h"

namespace highwater::disk {

// All sizes follow from the one at which a write is worth a sync of its own. The comments give the defaults.
struct Sizes {
  std::uint64_t large = std::uint64_t{128} << 10;

  // From highwater.large.write.bytes, where 0 means that no write is large.
  static Sizes with_large_writes(std::uint64_t bytes) {
    return bytes == 0 || bytes > Sizes{}.large ? Sizes{} : Sizes{bytes};
  }

  // 12 KiB. A segment's sync rewrites a block of data and one of metadata, so a smaller write gains nothing by it.
  std::uint64_t scheduled() const { return large * 3 / 32; }
  // 48 KiB: what a cloud disk transfers in the time of the operations that one more file adds to a group.
  std::uint64_t operation() const { return large * 3 / 8; }
  // 64 KiB. Collecting more saves little.
  std::uint64_t collected() const { return large / 2; }
  // 512 KiB.
  std::uint64_t backlog() const { return 4 * large; }
};

// Sums over writes that have become durable.
struct Finished {
  double bytes = 0;
  double seconds = 0;
  double byte_seconds = 0;
  double written_back_bytes = 0;  // were durable in the journal before

  void add(std::uint64_t size, Duration latency);
  Finished& operator+=(const Finished& other);
};

class DiskLoad {
 public:
  explicit DiskLoad(Sizes sizes);

  void add(const Finished& finished) { interval_.finished += finished; }
  // Rounds were under way for so long.
  void add_busy_time(Duration time) { interval_.busy = interval_.busy + time; }
  // A write that could have used the journal went to its segment.
  void note_group() { interval_.has_group = true; }
  // The results below change only here. `now` never decreases.
  void advance(Instant now);

  bool has_backlog() const { return has_backlog_; }
  // Recent bytes per second.
  double rate() const { return all_.per_second(); }
  // How long a write may wait for more bytes of its log.
  Duration collecting_time() const { return collecting_time_; }
  // From this size on, a write takes less of the disk's time in a group than written twice.
  std::uint64_t group_write_min() const { return static_cast<std::uint64_t>(group_write_min_); }
  // Whether smaller writes may join a group, as far as the round's bytes take longer than its operations.
  bool has_spare_operations() const { return group_write_min_ <= group_write_floor_; }

 private:
  struct Interval {
    Finished finished;
    Duration busy;
    bool has_group = false;
  };
  // Older intervals count less.
  struct Rate {
    double bytes = 0;
    double seconds = 0;

    void add(double more_bytes, double more_seconds);
    double per_second() const { return seconds > 0 ? bytes / seconds : 0; }
  };

  void judge_backlog(Instant now, double seconds);
  void judge_groups(double bytes);

  Sizes sizes_;
  double group_write_floor_;
  double group_write_min_;
  Instant began_;
  Interval interval_;
  Rate all_;
  Rate groups_;  // of the intervals with groups, over their busy time
  double best_rate_ = 0;
  bool has_backlog_ = false;
  Instant backlog_until_;
  Duration collecting_time_;
};

}  // namespace highwater::disk
