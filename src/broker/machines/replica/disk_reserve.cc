#include "broker/machines/replica/disk_reserve.h"

#include <algorithm>
#include <utility>

namespace highwater::replica {

namespace {

constexpr std::int64_t mebibyte = 1 << 20;
constexpr std::int64_t automatic_bytes_min = 2 * mebibyte;
constexpr std::int64_t automatic_bytes_max = 512 * mebibyte;
constexpr std::int64_t configured_bytes_max = INT64_MAX / 4;  // so that sums cannot overflow
constexpr std::int64_t low_bytes_max = 2048 * mebibyte;
constexpr std::int64_t margin_bytes_max = 8192 * mebibyte;
// Two can be released while the node runs. The last one is kept for the next start.
constexpr std::int64_t file_steps = 3;
constexpr Duration warning_interval = Duration::from_seconds(600);
constexpr Duration warning_interval_min = Duration::from_seconds(10);
constexpr Duration reclaim_time = Duration::from_seconds(300);
// A program that has just filled the disk may still be writing, and would take the released space too.
constexpr Duration release_delay = Duration::from_seconds(1);

}  // namespace

std::int64_t DiskReserve::reserve_bytes() const {
  if (configured_ != automatic) return std::min(configured_, configured_bytes_max);
  return std::min(std::clamp(last_.total_bytes / 16, automatic_bytes_min, automatic_bytes_max), last_.total_bytes / 8);
}

// 8 MiB on a large disk, which holds the indexes that the roll of a 1 GiB segment writes.
std::int64_t DiskReserve::step_bytes() const {
  const std::int64_t step = std::clamp(reserve_bytes() / 64, 2 * mebibyte, 64 * mebibyte);
  return std::max<std::int64_t>(std::min(step, reserve_bytes() / 2), 1);
}

// In whole steps, so that a growing journal rarely changes it.
std::int64_t DiskReserve::whole_file_bytes() const {
  return (file_steps + (last_.journal_bytes / step_bytes())) * step_bytes();
}

std::int64_t DiskReserve::missing_bytes() const {
  return std::max<std::int64_t>(whole_file_bytes() - last_.file_bytes, 0);
}

// Space that the file has released goes only to coordinators and the metadata log.
SpaceFloors DiskReserve::floors() const {
  return {.producers = reserve_bytes() + missing_bytes() + (is_full_ ? step_bytes() : 0),
          .followers = (reserve_bytes() / 2) + missing_bytes(),
          .rewrites = std::min(2 * step_bytes(), reserve_bytes() / 2) + missing_bytes(),
          .coordinators = step_bytes() / 2};
}

// A release leaves less than two steps free, so the file does not grow again at once.
std::int64_t DiskReserve::wanted_file_bytes() const {
  const std::int64_t step = step_bytes();
  if (exhausted_since_.has_value()) {
    if (last_.time < *exhausted_since_ + release_delay) return last_.file_bytes;
    return std::max(last_.file_bytes - step, std::min(last_.file_bytes, step));
  }
  return std::min(whole_file_bytes(), last_.file_bytes + std::max<std::int64_t>(last_.free_bytes - (2 * step), 0));
}

std::int64_t DiskReserve::low_bytes() const { return std::min(last_.total_bytes / 4, low_bytes_max); }

bool DiskReserve::is_low() const { return usable_bytes() < low_bytes(); }

// The margin lies above the warning, and gives a fast disk some seconds to check remote copies.
std::int64_t DiskReserve::shortage_bytes() const {
  const std::int64_t margin =
      std::max(low_bytes() + (low_bytes() / 4), std::min(last_.total_bytes / 20, margin_bytes_max));
  return std::max<std::int64_t>(std::max(margin, is_full_ ? 2 * step_bytes() : 0) - headroom(), 0);
}

bool DiskReserve::is_reclaiming() const {
  return shortage_bytes() > 0 || (last_full_.has_value() && last_.time < *last_full_ + reclaim_time);
}

std::optional<Duration> DiskReserve::time_until_full() const { return is_full_ ? Duration{} : estimate_.time_left; }

DiskReserve::Report DiskReserve::update(const Sample& sample) {
  const bool is_resized = sample.file_bytes != last_.file_bytes;
  last_ = sample;
  if (sample.free_bytes >= step_bytes()) {
    exhausted_since_.reset();
  } else if (is_resized || !exhausted_since_.has_value()) {
    exhausted_since_ = sample.time;
  }
  // Writes resume only with a step to spare, so that a temporary file does not turn them on and off.
  const bool is_full = headroom() <= (is_full_ || sample.was_refusing ? step_bytes() : 0);
  const bool was_full = std::exchange(is_full_, is_full);
  if (is_full) {
    last_full_ = sample.time;
    forecast_ = {};
    warned_at_.reset();
    return was_full ? Report::none : Report::full;
  }
  estimate_ = forecast_.add(sample.time, headroom());
  if (was_full) return Report::writable;
  if (!is_low() && !estimate_.is_soon) return Report::none;
  const Duration left = estimate_.time_left.value_or(Duration{INT64_MAX});
  const bool is_closer = left.nanoseconds < warned_time_left_.nanoseconds / 2;
  const bool is_first_forecast = is_closer && warned_time_left_.nanoseconds == INT64_MAX;
  const Duration pause = is_closer ? warning_interval_min : warning_interval;
  if (warned_at_.has_value() && sample.time < *warned_at_ + pause && !is_first_forecast) return Report::none;
  warned_at_ = sample.time;
  warned_time_left_ = left;
  return Report::filling;
}

}  // namespace highwater::replica
