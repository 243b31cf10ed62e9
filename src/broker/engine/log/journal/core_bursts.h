// A request reaches the cores of its partitions one after the other. This tells how long a shared journal should wait
// for the remaining ones, so that one block serves them all. No I/O.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::engine {

class CoreBursts {
 public:
  explicit CoreBursts(std::size_t cores) : last_burst_of_(cores) {}

  // A core that misses a block waits for a whole further one, so half of that time is worth spending.
  void note_block(Duration took) { span_ = std::min(Duration{took.nanoseconds / 2}, span_max); }

  // `earlier` appends wait for a block already.
  void note_append(Instant now, std::size_t core, std::size_t earlier) {
    if (now >= ends_) {
      // Unrelated appends seldom coincide twice in a row.
      expected_ = earlier == 0 ? std::min(cores_, previous_cores_) : 0;
      previous_cores_ = cores_;
      cores_ = 0;
      ends_ = now + span_;
      ++burst_;
    }
    if (last_burst_of_[core] != burst_) ++cores_;
    last_burst_of_[core] = burst_;
  }

  // The earliest time for the next block.
  Instant due() const { return cores_ < expected_ ? ends_ : Instant{}; }

 private:
  static constexpr Duration span_max = Duration::from_ms(1);

  Duration span_;
  Instant ends_;
  std::uint64_t burst_ = 0;
  std::vector<std::uint64_t> last_burst_of_;  // by core
  std::size_t cores_ = 0;                     // that have appended in this burst
  std::size_t previous_cores_ = 0;
  std::size_t expected_ = 0;
};

}  // namespace highwater::engine
