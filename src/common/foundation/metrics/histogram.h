// A latency histogram with fixed buckets from 10 µs to 50 s. A plain value without synchronization: each core keeps
// its own and a scrape adds them up; threads that share one need a mutex.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "common/foundation/base/time.h"

namespace highwater::metrics {

class Histogram {
 public:
  // Inclusive upper bounds. One more bucket takes everything above the last.
  static constexpr std::array<std::int64_t, 21> bounds_us{
      10,     25,      50,      100,     250,       500,       1'000,     2'500,      5'000,      10'000,    25'000,
      50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000, 25'000'000, 50'000'000};

  // A negative duration counts as zero.
  void record(Duration value) {
    std::size_t index = 0;
    while (index < bounds_us.size() && value.nanoseconds > bounds_us[index] * 1'000) ++index;
    ++buckets_[index];
    if (value.nanoseconds > 0) sum_ns_ += static_cast<double>(value.nanoseconds);
  }

  std::uint64_t bucket(std::size_t index) const { return buckets_[index]; }  // not cumulative
  std::uint64_t count() const;
  double sum_seconds() const { return sum_ns_ / 1e9; }
  // Interpolated within a bucket, like PromQL's histogram_quantile. Empty without observations.
  std::optional<double> quantile_seconds(double quantile) const;

  Histogram& operator+=(const Histogram& other);
  // The observations since `earlier`, which is an older copy of this histogram.
  Histogram since(const Histogram& earlier) const;

 private:
  double sum_ns_ = 0;  // 64 bits of nanoseconds would overflow within days under 50,000 waiting fetches
  std::array<std::uint64_t, bounds_us.size() + 1> buckets_{};
};

}  // namespace highwater::metrics
