#include "broker/machines/disk/disk_load.h"

#include <algorithm>

namespace highwater::disk {

namespace {

constexpr Duration load_interval = Duration::from_ms(100);
constexpr double history_weight = 0.75;

// Fewer logs cannot share the cost of a group, and a shorter wait is the disk's latency, not a queue.
constexpr double backlog_logs_min = 3;
constexpr double backlog_seconds_min = 0.005;
constexpr Duration backlog_lasts = Duration::from_ms(500);

// A part of the latency, so that collecting cannot keep up a backlog by itself.
constexpr double collecting_share = 0.5;
constexpr double collecting_seconds_max = 0.05;

// The journal writes twice, so groups lose to it below half of the disk's best rate.
constexpr double poor_share = 0.4;
constexpr double good_share = 0.5;
constexpr double judgement_step = 1.25;
// For each interval, so that groups are tried again, and a disk that has become slower is judged by its new rate.
constexpr double forgetting = 0.99;

double to_seconds(Duration time) { return static_cast<double>(time.nanoseconds) / 1e9; }

}  // namespace

void Finished::add(std::uint64_t size, Duration latency) {
  bytes += static_cast<double>(size);
  seconds += to_seconds(latency);
  byte_seconds += static_cast<double>(size) * to_seconds(latency);
}

Finished& Finished::operator+=(const Finished& other) {
  bytes += other.bytes;
  seconds += other.seconds;
  byte_seconds += other.byte_seconds;
  written_back_bytes += other.written_back_bytes;
  return *this;
}

void DiskLoad::Rate::add(double more_bytes, double more_seconds) {
  bytes = (bytes * history_weight) + more_bytes;
  seconds = (seconds * history_weight) + more_seconds;
}

DiskLoad::DiskLoad(Sizes sizes)
    : sizes_(sizes),
      group_write_floor_(static_cast<double>(sizes.operation()) / 2),
      group_write_min_(group_write_floor_) {}

void DiskLoad::advance(Instant now) {
  if (now - began_ < load_interval) return;
  const double seconds = to_seconds(now - began_);
  const double bytes = interval_.finished.bytes + interval_.finished.written_back_bytes;
  // A long pause says nothing about the disk, and must not outweigh the next intervals.
  all_.add(bytes, std::min(seconds, 4 * to_seconds(load_interval)));
  best_rate_ = std::max(best_rate_ * forgetting, std::min(rate(), bytes / seconds));
  judge_backlog(now, seconds);
  judge_groups(bytes);
  interval_ = {};
  began_ = now;
}

// By Little's law, the sums over the interval's length are the logs and bytes that waited on average.
void DiskLoad::judge_backlog(Instant now, double seconds) {
  const Finished& finished = interval_.finished;
  const double latency = finished.bytes > 0 ? finished.byte_seconds / finished.bytes : 0;
  const bool is_behind = finished.seconds / seconds >= backlog_logs_min && latency >= backlog_seconds_min &&
                         finished.byte_seconds / seconds >= static_cast<double>(sizes_.backlog());
  if (is_behind) backlog_until_ = now + backlog_lasts;
  has_backlog_ = now < backlog_until_;
  const double collecting = is_behind ? std::min(latency * collecting_share, collecting_seconds_max) : 0;
  collecting_time_ = {static_cast<std::int64_t>(collecting * 1e9)};
}

void DiskLoad::judge_groups(double bytes) {
  double factor = forgetting;
  if (interval_.has_group && interval_.busy > Duration{}) {
    groups_.add(bytes, to_seconds(interval_.busy));
    if (groups_.per_second() < poor_share * best_rate_) factor = judgement_step;
    if (groups_.per_second() > good_share * best_rate_) factor = 1 / judgement_step;
  }
  group_write_min_ = std::clamp(group_write_min_ * factor, group_write_floor_, 2 * static_cast<double>(sizes_.large));
}

}  // namespace highwater::disk
