#include "broker/server/network/produce_window.h"

#include <algorithm>

namespace highwater::server {

std::optional<Instant> ProduceWindow::hold_until(Instant now, const Load& load) {
  const std::size_t unanswered = load.waiting + load.in_flight;
  if (size_ != 0 && (unanswered > size_ || load.bytes >= bytes_max)) charge(credit_max);
  if (size_ != 0 && load.waiting == size_) {
    credit_ = std::min(credit_ + 1, credit_max);
    if (credit_ == credit_max) next_pause_ = pause_min;
  } else if (size_ != 0 && load.may_grow) {
    const Instant since = held_since_.value_or(now);
    // If the producer needs as long as a sync for its window, two groups that take turns are as fast.
    const Duration worthwhile = std::min(Duration{service_.nanoseconds / 4 * 3}, hold_max);
    const Instant until =
        load.in_flight != 0 ? since + std::min(service_ * 2, merge_max) : std::max(since, last_response_) + worthwhile;
    if (now < until) {
      held_since_ = since;
      return until;
    }
    // A producer that has slowed down to one request at a time is let go sooner than one that was late.
    charge(unanswered == 1 ? credit_max / 2 : 1);
  }
  note_start(now, load);
  return std::nullopt;
}

void ProduceWindow::charge(int cost) {
  credit_ -= cost;
  if (credit_ > 0) return;
  size_ = 0;
  steady_rounds_ = 0;
  rounds_to_pause_ = next_pause_;
  next_pause_ = std::min(2 * next_pause_, pause_max);
}

void ProduceWindow::note_start(Instant now, const Load& load) {
  held_since_.reset();
  const std::size_t unanswered = load.waiting + load.in_flight;
  round_peak_ = std::max(round_peak_, load.bytes < bytes_max ? unanswered : SIZE_MAX);
  if (round_responses_ != 0) return;
  round_responses_ = unanswered;
  round_begun_ = now;
}

void ProduceWindow::note_response(Instant now) {
  last_response_ = now;
  if (round_responses_ == 0 || --round_responses_ != 0) return;
  service_ = now - round_begun_;
  const std::size_t peak = round_peak_;
  round_peak_ = 0;
  const bool is_steady = peak == previous_peak_ && peak >= 2 && peak <= requests_max && service_ >= service_min;
  previous_peak_ = peak;
  if (size_ != 0) {
    if (service_ < service_min) charge(2);
    return;
  }
  steady_rounds_ = is_steady ? std::min(steady_rounds_ + 1, steady_rounds_min) : 0;
  if (rounds_to_pause_ != 0) --rounds_to_pause_;
  if (steady_rounds_ < steady_rounds_min || rounds_to_pause_ != 0) return;
  size_ = peak;
  credit_ = credit_max / 2;
}

}  // namespace highwater::server
