#include "common/foundation/metrics/histogram.h"

namespace highwater::metrics {

std::uint64_t Histogram::count() const {
  std::uint64_t total = 0;
  for (const std::uint64_t each : buckets_) total += each;
  return total;
}

std::optional<double> Histogram::quantile_seconds(double quantile) const {
  if (count() == 0) return std::nullopt;
  double rank = quantile * static_cast<double>(count());
  double lower = 0;
  for (std::size_t index = 0; index < bounds_us.size(); ++index) {
    const double upper = static_cast<double>(bounds_us[index]) / 1e6;
    const auto inside = static_cast<double>(buckets_[index]);
    if (inside > 0 && rank <= inside) return lower + (upper - lower) * rank / inside;
    rank -= inside;
    lower = upper;
  }
  return lower;
}

Histogram& Histogram::operator+=(const Histogram& other) {
  for (std::size_t index = 0; index < buckets_.size(); ++index) buckets_[index] += other.buckets_[index];
  sum_ns_ += other.sum_ns_;
  return *this;
}

Histogram Histogram::since(const Histogram& earlier) const {
  Histogram recent = *this;
  for (std::size_t index = 0; index < buckets_.size(); ++index) recent.buckets_[index] -= earlier.buckets_[index];
  recent.sum_ns_ -= earlier.sum_ns_;
  return recent;
}

}  // namespace highwater::metrics
