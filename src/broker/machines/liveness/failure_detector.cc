#include "broker/machines/liveness/failure_detector.h"

#include <algorithm>
#include <utility>

namespace highwater::liveness {

namespace {

constexpr Duration probe_interval_min = Duration::from_ms(10);
constexpr Duration probe_interval_max = Duration::from_ms(200);
constexpr Duration late_margin = Duration::from_ms(250);
constexpr Duration delay_window = Duration::from_seconds(60);
constexpr std::int64_t delay_factor = 3;
// Enough to reconnect with TLS and SASL, and then to be probed.
constexpr std::int64_t round_trip_factor = 10;
constexpr std::int64_t floor_factor_max = 8;
constexpr Duration lease_length_min = Duration::from_ms(500);
// From sending one probe to the response to the next are two round trips.
constexpr std::int64_t lease_round_trips = 3;

Duration divided(Duration time, std::int64_t parts) { return {time.nanoseconds / parts}; }

}  // namespace

Duration shortest_lease(Duration floor) { return std::max(floor, lease_length_min); }

FailureDetector::FailureDetector(Duration floor) : FailureDetector(floor, floor * floor_factor_max) {}

Duration FailureDetector::probe_interval() const {
  return std::clamp(divided(floor_, 5), probe_interval_min, probe_interval_max);
}

Duration FailureDetector::measured_tolerance(const Peer& peer) const {
  const Duration for_delays = std::min(std::max(peer.delay, peer.earlier_delay) * delay_factor, delay_tolerance_max_);
  return std::min(std::max(for_delays, peer.round_trip * round_trip_factor), floor_ * floor_factor_max);
}

Duration FailureDetector::limit_of(const Peer& peer) const {
  return probe_interval() + std::max(floor_, measured_tolerance(peer));
}

Duration FailureDetector::lease_length(NodeId id) const {
  return std::max(shortest_lease(floor_), round_trip(id) * lease_round_trips);
}

Duration FailureDetector::late_after(const Peer& peer) const {
  const Duration margin = std::min(late_margin, divided(floor_, 2));
  return probe_interval() + std::max(margin, divided(measured_tolerance(peer), 2));
}

void FailureDetector::watch(NodeId id, Instant now) {
  if (!last_tick_.has_value()) last_tick_ = now;
  const auto [place, is_new] = peers_.try_emplace(id);
  Peer& peer = place->second;
  if (is_new) peer.window_start = now;
  peer.is_recovering = !is_new;
  peer.heard = peer.counted_from = now;
  peer.state = PeerState::responsive;
}

// The gap includes the stalls of this process: what delays it is likely to delay its peers too.
void FailureDetector::record_delay(Peer& peer, Instant now) const {
  if (now - peer.window_start >= delay_window) {
    peer.earlier_delay = std::exchange(peer.delay, Duration{});
    peer.window_start = now;
  }
  peer.delay = std::max(peer.delay, now - peer.heard - probe_interval());
}

void FailureDetector::on_heard(NodeId id, Instant now, std::optional<Duration> round_trip) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  const bool is_outage = now - peer.heard > outage_after(id);
  if (!is_outage && !peer.is_recovering) {
    record_delay(peer, now);
    if (round_trip.has_value()) peer.round_trip = peer.round_trip + divided(*round_trip - peer.round_trip, 8);
  }
  watch(id, now);
  peer.is_recovering = is_outage;
}

void FailureDetector::presume_silent(NodeId id, Instant now) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  // The pause began at an unknown time, so its end must not be taken for a measurement.
  peer.heard = peer.counted_from = Instant{now.nanoseconds - outage_after(id).nanoseconds - 1};
  peer.state = PeerState::silent;
}

void FailureDetector::excuse(Peer& peer, Duration stall, Instant now) const {
  peer.counted_from = std::min(peer.counted_from + stall, now);
  if (stall <= probe_interval()) return;
  // A sign of life may be waiting unread, even of a peer that was silent before the stall.
  const Instant almost_silent{now.nanoseconds - (limit_of(peer) - probe_interval()).nanoseconds};
  peer.counted_from = std::max(peer.counted_from, almost_silent);
}

void FailureDetector::tick(Instant now) {
  const Duration stall = last_tick_.has_value() ? now - *last_tick_ - tick_interval : Duration{};
  last_tick_ = now;
  for (auto& [id, peer] : peers_) {
    if (stall > Duration{}) excuse(peer, stall, now);
    const Duration silence = now - peer.counted_from;
    if (silence > limit_of(peer)) {
      peer.state = PeerState::silent;
    } else if (silence > late_after(peer) || peer.state == PeerState::silent) {
      peer.state = PeerState::late;
    }
  }
}

}  // namespace highwater::liveness
