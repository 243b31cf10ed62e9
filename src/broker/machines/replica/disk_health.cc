#include "broker/machines/replica/disk_health.h"

namespace highwater::replica {

namespace {

constexpr std::int64_t check_interval_ticks = 4;
constexpr std::int64_t check_valid_ticks = 8;
// Longer than a follower's default backoff, so that its next failure comes first.
constexpr std::int64_t recovery_ticks = 8;

}  // namespace

void DiskHealth::tick(const Sample& sample) {
  const bool stands_still = sample.is_waiting && last_.is_waiting && sample.progress == last_.progress;
  stalled_ticks_ = stands_still ? stalled_ticks_ + 1 : 0;
  ++ticks_since_check_;
  ++ticks_since_no_space_;
  if (sample.no_space != last_.no_space) {
    is_full_ = may_be_full_;
    may_be_full_ = true;
    ticks_since_no_space_ = 0;
  }
  last_ = sample;
}

void DiskHealth::on_check_passed() {
  ticks_since_check_ = 0;
  if (ticks_since_no_space_ >= recovery_ticks) may_be_full_ = is_full_ = false;
}

DiskHealth::Fault DiskHealth::fault() const {
  if (tick_interval * stalled_ticks_ >= stall_max_) return Fault::stalled;
  return is_full_ ? Fault::full : Fault::none;
}

bool DiskHealth::is_check_due() const { return ticks_since_check_ >= check_interval_ticks; }

DiskState DiskHealth::state() const {
  if (fault() != Fault::none) return DiskState::unwritable;
  const bool is_in_doubt = may_be_full_ || stalled_ticks_ >= check_interval_ticks;
  return ticks_since_check_ < check_valid_ticks && !is_in_doubt ? DiskState::writable : DiskState::unchecked;
}

}  // namespace highwater::replica
