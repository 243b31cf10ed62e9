#include "broker/machines/replica/fetch_pacer.h"

#include <algorithm>

namespace highwater::replica {

namespace {

// A sync is overdue after so many times the duration of the quick ones, within these bounds.
constexpr std::int64_t overdue_factor = 3;
constexpr Duration overdue_min = Duration::from_ms(5);
constexpr Duration overdue_max = Duration::from_ms(50);
constexpr std::int64_t quick_sync_smoothing = 8;

// Below it, a transfer is too short to be worth a request beside the sync.
constexpr std::size_t bulk_bytes_min = std::size_t{256} << 10;
constexpr Duration bulk_poll_interval = Duration::from_ms(4);
// Between fetches while the records of the last one are not all synced.
constexpr Duration fetch_interval_min = Duration::from_ms(2);

// A parked fetch delays the report of an overdue sync by at most this fraction of its duration.
constexpr std::int64_t park_divisor = 16;
constexpr Duration park_max = Duration::from_ms(50);

}  // namespace

void FetchPacer::on_request() { has_more_ = has_report_ = false; }

void FetchPacer::on_committed(Writes& writes, Offset committed_end, Instant now) {
  has_report_ = true;
  while (!writes.empty() && writes.front().end <= committed_end) {
    const Duration took = std::min(now - writes.front().at, overdue_max);
    const Duration raised = quick_sync_ + Duration{(took - quick_sync_).nanoseconds / quick_sync_smoothing};
    quick_sync_ = std::min(took, raised);
    pop(writes);
  }
}

void FetchPacer::forget(Writes& writes) {
  while (!writes.empty()) pop(writes);
}

void FetchPacer::push(Writes& writes, Write write) {
  if (writes.empty()) ++oldest_[write.at];
  writes.push_back(write);
  bytes_ += write.bytes;
  if (write.at > latest_write_at_) {
    latest_write_at_ = write.at;
    latest_writes_ = 0;
  }
  if (write.at == latest_write_at_) ++latest_writes_;
}

void FetchPacer::pop(Writes& writes) {
  const Write write = writes.front();
  writes.pop_front();
  bytes_ -= write.bytes;
  if (write.at == latest_write_at_) --latest_writes_;
  const auto oldest = oldest_.find(write.at);
  if (--oldest->second == 0) oldest_.erase(oldest);
  if (!writes.empty()) ++oldest_[writes.front().at];
}

Instant FetchPacer::overdue_at() const {
  return oldest_.rbegin()->first + std::clamp(quick_sync_ * overdue_factor, overdue_min, overdue_max);
}

Instant FetchPacer::next_fetch(Instant now) const {
  if (is_full()) return Instant::never();
  if (oldest_.empty() || has_more_) return now;
  Instant next = overdue_at();
  if (next <= now) return latest_writes_ == 0 ? now : latest_write_at_ + fetch_interval_min;
  if (has_report_) next = std::min(next, answered_at_ + fetch_interval_min);
  if (bytes_ >= bulk_bytes_min) next = std::min(next, answered_at_ + bulk_poll_interval);
  return next;
}

Duration FetchPacer::wait_max(Instant now, Duration configured) const {
  if (oldest_.empty()) return configured;
  if (now < overdue_at()) return {};
  const Duration share{(now - oldest_.rbegin()->first).nanoseconds / park_divisor};
  return std::min(configured, std::clamp(share, fetch_interval_min, park_max));
}

}  // namespace highwater::replica
