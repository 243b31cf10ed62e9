#include "broker/machines/quota/sampled_rate.h"

#include <algorithm>
#include <cmath>

namespace highwater::quota {

void SampledRate::record(double amount, Instant now) {
  if (samples_.empty()) samples_.push_back({now, now, 0});
  if (now - samples_[current_].begun >= window_.sample_span) {
    current_ = (current_ + 1) % static_cast<std::size_t>(window_.samples + 1);
    if (current_ == samples_.size()) samples_.emplace_back();
    samples_[current_] = {now, now, 0};
  }
  samples_[current_].sum += amount;
  samples_[current_].last = now;
}

double SampledRate::per_second(Instant now) {
  forget_old(now);
  double sum = 0;
  for (const Sample& sample : samples_) sum += sample.sum;
  return sum * 1e9 / static_cast<double>(span(now).nanoseconds);
}

double SampledRate::headroom(double bound, Instant now) {
  const double rate = per_second(now);
  return (bound - rate) * static_cast<double>(span(now).nanoseconds) / 1e9;
}

Duration SampledRate::above(double bound, Instant now) {
  const double rate = per_second(now);
  if (rate <= bound) return {};
  const Duration window = window_.length();
  if (bound <= 0) return window;
  const double ms = (rate - bound) / bound * static_cast<double>(span(now).ms());
  return ms >= static_cast<double>(window.ms()) ? window : Duration::from_ms(std::llround(ms));
}

Instant SampledRate::last_event() const { return samples_.empty() ? Instant{} : samples_[current_].last; }

void SampledRate::forget_old(Instant now) {
  for (Sample& sample : samples_)
    if (now - sample.last >= window_.length()) sample = {now, now, 0};
}

Duration SampledRate::span(Instant now) const {
  Instant oldest = now;
  for (const Sample& sample : samples_) oldest = std::min(oldest, sample.begun);
  Duration elapsed = now - oldest;
  const Duration sample_span = window_.sample_span;
  const std::int64_t full_samples_min = window_.samples - 1;
  const std::int64_t full = elapsed.nanoseconds / sample_span.nanoseconds;
  if (full < full_samples_min) elapsed = elapsed + sample_span * (full_samples_min - full);
  return std::max(elapsed, Duration::from_ms(1));
}

}  // namespace highwater::quota
