// Lets a record that jumps ahead wait for the records that is_outlier() compares it with, while its partition gets
// records steadily. After a pause it does not wait, or every window of sparse data would close late. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "streams/operators/watermark.h"

namespace highwater::streams {

// `now` is monotonic.
class ProbeWait {
 public:
  static constexpr std::int64_t max_pause_ms = 1'000;

  void note_records(std::int64_t now) {
    due_.reset();
    if (fetched_at_ && now - *fetched_at_ <= max_pause_ms) due_ = now + max_pause_ms;
    fetched_at_ = now;
  }
  // After a time in which the reader did not fetch, so that no records could come.
  void restart(std::int64_t now) {
    if (due_) due_ = now + max_pause_ms;
  }
  void expire(std::int64_t now) {
    if (due_ <= now) due_.reset();
  }
  // When the wait ends, unless more records come.
  std::optional<std::int64_t> due() const { return due_; }
  // The times are those of the first and the last of the queued records. A last one that agrees ends the wait.
  bool waits(std::size_t queued, std::int64_t first_time, std::int64_t last_time) const {
    return due_ && queued <= outlier_probes.back() && (queued == 1 || last_time < first_time - min_jump_ms);
  }

 private:
  std::optional<std::int64_t> fetched_at_;
  std::optional<std::int64_t> due_;
};

}  // namespace highwater::streams
