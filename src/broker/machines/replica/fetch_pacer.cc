#include "broker/machines/replica/fetch_pacer.h"

#include <algorithm>

namespace highwater::replica {

namespace {

// A sync is overdue after so many times the duration of the quick ones.
constexpr std::int64_t overdue_factor = 3;
constexpr Duration overdue_min = Duration::from_ms(5);
constexpr Duration quick_sync_max = Duration::from_seconds(1);
constexpr std::int64_t quick_sync_smoothing = 8;

// Below it, a transfer is too short to be worth a request beside the sync.
constexpr std::size_t bulk_bytes_min = std::size_t{256} << 10;
constexpr Duration delay_min = Duration::from_ms(2);
constexpr Duration delay_max = Duration::from_ms(50);

// Delays are fractions of a sync's duration, so that a slower disk does not cost more fetches per sync.
Duration report_delay(Duration sync) { return std::clamp(Duration{sync.nanoseconds / 16}, delay_min, delay_max); }
Duration poll_delay(Duration sync) { return std::clamp(Duration{sync.nanoseconds / 3}, delay_min * 2, delay_max); }

}  // namespace

void FetchPacer::on_request() { has_more_ = has_report_ = false; }

void FetchPacer::on_committed(Writes& writes, Offset committed_end, Instant now) {
  has_report_ = true;
  while (!writes.empty() && writes.front().end <= committed_end) {
    const Duration took = std::min(now - writes.front().at, quick_sync_max);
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
  return oldest_.rbegin()->first + std::max(quick_sync_ * overdue_factor, overdue_min);
}

Instant FetchPacer::next_fetch(Instant now) const {
  if (is_full()) return Instant::never();
  if (oldest_.empty() || has_more_) return now;
  Instant next = overdue_at();
  if (next <= now) return latest_writes_ == 0 ? now : latest_write_at_ + report_delay(quick_sync_);
  if (has_report_) next = std::min(next, answered_at_ + report_delay(quick_sync_));
  if (bytes_ >= bulk_bytes_min) next = std::min(next, answered_at_ + poll_delay(quick_sync_));
  return std::min(next, answered_at_ + delay_max);
}

Duration FetchPacer::wait_max(Instant now, Duration configured) const {
  if (oldest_.empty()) return configured;
  if (now < overdue_at()) return {};
  return std::min(configured, report_delay(now - oldest_.rbegin()->first));
}

}  // namespace highwater::replica
