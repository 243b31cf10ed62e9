#include "broker/machines/replica/fetch_pipeline.h"

#include <algorithm>
#include <utility>

namespace highwater::replica {

namespace {

// Two thresholds, because each return to single fetches costs a new session.
constexpr Duration long_link_min = Duration::from_ms(2);
constexpr Duration short_link_max = Duration::from_us(1'500);
constexpr std::uint64_t first_samples = 8;
constexpr std::uint32_t samples_per_period = 64;
// A larger response may measure the link's rate rather than its length.
constexpr std::size_t small_response_bytes = std::size_t{64} << 10;

constexpr std::int64_t fetches_per_round_trip = 8;
constexpr Duration fetch_interval_min = Duration::from_ms(1);
// In round trips: records that follow each other so closely make the link busy for so long.
constexpr std::int64_t busy_gap = 2;
constexpr std::int64_t busy_time = 4;

// A follower needs whole spans of a compacted log, so no limit of ours is lower.
constexpr std::int64_t fetch_bytes_min = 1 << 20;
constexpr std::int64_t fetch_bytes_max = 8 << 20;
constexpr std::int64_t fetch_bytes_per_ms = 1 << 20;  // of the interval

constexpr std::int64_t window_round_trips = 2;
constexpr std::uint32_t queued_samples_per_period = 4;
constexpr Duration probe_interval = Duration::from_seconds(5);

bool shows_queue(Duration time, Duration round_trip) { return time * 2 > round_trip * 3; }

}  // namespace

std::optional<std::size_t> window_left(std::size_t window, std::uint64_t bytes_in_flight) {
  if (bytes_in_flight == 0) return window;
  const std::size_t worthwhile = std::min<std::size_t>(fetch_bytes_min, window / 2);
  if (bytes_in_flight >= window - worthwhile) return std::nullopt;
  return window - bytes_in_flight;
}

void FetchPipeline::on_response(Instant now, const Sample& sample) {
  const Duration time = std::max(sample.took - sample.held, Duration{});
  update_round_trip(now, time, sample.delivered);
  if (sample.bytes != 0) update_window(sample, time);
}

void FetchPipeline::update_round_trip(Instant now, Duration time, std::size_t delivered) {
  const bool was_idle = delivered <= small_response_bytes;
  // One sample may have met a pause, so it can at most double the estimate.
  if (is_probing_ && was_idle) period_min_ = round_trip_ = std::min({time, round_trip_ * 2, round_trip_max});
  if (was_idle || !shows_queue(time, round_trip_)) confirmed_at_ = now;
  is_probing_ = is_long_ && now - confirmed_at_ >= probe_interval;
  period_min_ = std::min(time, period_min_);
  round_trip_ = std::min(round_trip_, period_min_);
  if (was_idle && ++period_samples_ == samples_per_period) {
    round_trip_ = std::exchange(period_min_, round_trip_max);
    period_samples_ = 0;
  }
  is_long_ = ++samples_ >= first_samples && round_trip_ >= (is_long_ ? short_link_max : long_link_min);
}

void FetchPipeline::update_window(const Sample& sample, Duration time) {
  const auto carried = [this](std::size_t bytes, Duration within) {
    return static_cast<std::int64_t>(bytes) * window_round_trips * round_trip_.us() /
           std::max<std::int64_t>(within.us(), 1);
  };
  // The first bound is exact on a busy link. The second finds a fast link with one response; a short burst may have
  // passed a traffic shaper at any speed, so it counts as lasting at least an interval.
  const std::int64_t bound = std::max(carried(sample.delivered, std::max(sample.took, round_trip_)),
                                      carried(sample.bytes, std::max(time - round_trip_, interval())));
  period_window_ = std::max(period_window_, bound);
  window_ = std::max(window_, bound);
  if (sample.delivered <= small_response_bytes || !shows_queue(time, round_trip_)) return;
  if (++queued_samples_ < queued_samples_per_period) return;
  window_ = std::exchange(period_window_, 0);
  queued_samples_ = 0;
}

std::int32_t FetchPipeline::window() const {
  return static_cast<std::int32_t>(std::clamp<std::int64_t>(window_, fetch_bytes_min, INT32_MAX));
}

void FetchPipeline::on_response_too_short() {
  period_window_ = std::max(period_window_, 2 * fetch_bytes_min);
  window_ = std::max(window_, period_window_);
}

Duration FetchPipeline::interval() const {
  return std::max(Duration{round_trip_.nanoseconds / fetches_per_round_trip}, fetch_interval_min);
}

std::int32_t FetchPipeline::partition_bytes() const {
  return static_cast<std::int32_t>(std::clamp(interval().ms() * fetch_bytes_per_ms, fetch_bytes_min, fetch_bytes_max));
}

Instant FetchPipeline::next_fetch(std::size_t in_flight, News news) const {
  if (in_flight == 0) return {};
  if (in_flight >= in_flight_max) return Instant::never();
  if (news == News::report) return reported_at_ + Duration{interval().nanoseconds / 2};
  // Behind a long response, empty fetches would leave no place for a report.
  if (news == News::none && in_flight >= in_flight_max / 2) return Instant::never();
  return news == News::change || sent_at_ < busy_until_ ? sent_at_ + interval() : Instant::never();
}

void FetchPipeline::on_request(Instant now, News news) {
  sent_at_ = now;
  if (news == News::report) reported_at_ = now;
}

void FetchPipeline::on_records(Instant now, std::size_t bytes) {
  const bool follows_closely = records_at_.has_value() && now - *records_at_ <= round_trip_ * busy_gap;
  if (follows_closely || bytes > small_response_bytes) busy_until_ = now + round_trip_ * busy_time;
  records_at_ = now;
}

}  // namespace highwater::replica
