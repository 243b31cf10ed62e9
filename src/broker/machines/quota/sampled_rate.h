// Events per second over a window that moves in steps, by default 11 samples of one second. The same arithmetic as
// Kafka's Rate over a WindowedSum: the sum is divided by at least all samples but one, so that a rate does not leap
// when it begins.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::quota {

// quota.window.num and quota.window.size.seconds, or their counterparts for other quotas.
struct Window {
  std::int64_t samples = 11;
  Duration sample_span = Duration::from_seconds(1);

  Duration length() const { return sample_span * samples; }
};

class SampledRate {
 public:
  SampledRate() = default;
  explicit SampledRate(Window window) : window_(window) {}

  // A negative amount takes back what was recorded.
  void record(double amount, Instant now);
  double per_second(Instant now);
  // The amount that still fits under `bound` per second; negative when the rate is above it.
  double headroom(double bound, Instant now);
  // How long nothing may happen until the rate is back at `bound`, at most one window; 0 when it is not above.
  Duration above(double bound, Instant now);
  Instant last_event() const;

 private:
  struct Sample {
    Instant begun;
    Instant last;
    double sum = 0;
  };

  void forget_old(Instant now);
  Duration span(Instant now) const;

  Window window_;
  std::vector<Sample> samples_;  // a ring of one more than the window has: the oldest overlaps its edge
  std::size_t current_ = 0;
};

}  // namespace highwater::quota
