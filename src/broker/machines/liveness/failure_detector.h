// Decides from signs of life which peers are silent. Each peer is expected once per probe interval, and its limit grows
// with its round trip time and its recent delays. Time in which this process did not run is not counted against anyone.
// Pure; memory and tick() are linear in the number of peers. See docs/dev/decisions/0012.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::liveness {

enum class PeerState : std::uint8_t {
  responsive,
  late,  // a sign of life is overdue
  silent,
};

// The length of a lease over a fast network. `floor` as for FailureDetector.
Duration shortest_lease(Duration floor);

class FailureDetector {
 public:
  // How often tick() must be called. A later call means that this process was stalled.
  static constexpr Duration tick_interval = Duration::from_ms(50);

  // `floor` is the shortest pause that makes a peer silent. It must be positive.
  explicit FailureDetector(Duration floor);
  // Recent delays raise the tolerated pause to at most `delay_tolerance_max`, instead of eight times the floor.
  FailureDetector(Duration floor, Duration delay_tolerance_max)
      : floor_(floor), delay_tolerance_max_(delay_tolerance_max) {}

  Duration probe_interval() const;

  // Starts or restarts the peer's clock. Its measurements are kept.
  void watch(NodeId id, Instant now);
  void forget(NodeId id) { peers_.erase(id); }
  // These two ignore peers that are not watched.
  void on_heard(NodeId id, Instant now, std::optional<Duration> round_trip = std::nullopt);
  // For a peer that another detector of this process has found silent.
  void presume_silent(NodeId id, Instant now);
  // The only call that makes a peer late or silent by the passing of time.
  void tick(Instant now);

  // These require a watched peer.
  PeerState state(NodeId id) const { return peers_.at(id).state; }
  // The time without a sign of life after which the peer is silent.
  Duration limit(NodeId id) const { return limit_of(peers_.at(id)); }
  // A longer gap is an outage and does not raise the limit, so a probe need not wait longer.
  Duration outage_after(NodeId id) const { return limit(id) + floor_; }
  Duration round_trip(NodeId id) const { return peers_.at(id).round_trip; }
  // Less than the limit that the peer applies to this node, unless the floor is too short to renew a lease in time.
  Duration lease_length(NodeId id) const;

 private:
  struct Peer {
    Instant heard;
    Instant counted_from;  // `heard`, moved forward by the stalls of this process
    PeerState state = PeerState::responsive;
    bool is_recovering = false;  // from an outage; its connections may still be waiting for retransmissions
    Duration round_trip;         // smoothed
    // The longest delays beyond the probe interval, in the current window and the one before.
    Duration delay;
    Duration earlier_delay;
    Instant window_start;
  };
  Duration measured_tolerance(const Peer& peer) const;
  Duration limit_of(const Peer& peer) const;
  Duration late_after(const Peer& peer) const;
  void record_delay(Peer& peer, Instant now) const;
  void excuse(Peer& peer, Duration stall, Instant now) const;

  Duration floor_;
  Duration delay_tolerance_max_;
  std::optional<Instant> last_tick_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace highwater::liveness
