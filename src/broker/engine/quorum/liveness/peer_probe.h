// Probes one node over a connection of its own and feeds the responses to a FailureDetector. Only a probe that hangs
// is silence: a refused or closed connection shows that the host is reachable, and is left to docs/dev/decisions/0007.
// A node that does not announce support gets nothing after the handshake. Used on core 0.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "broker/engine/quorum/liveness/liveness_options.h"
#include "broker/engine/quorum/raft/notifier.h"
#include "broker/machines/liveness/failure_detector.h"
#include "common/link/channel.h"

namespace highwater::engine {

class PeerProbe {
 public:
  enum class Support : std::uint8_t { unknown, supported, unsupported };
  using MakeRequest = std::function<link::Channel::Outgoing(link::Channel&)>;
  using OnResponse = std::function<void(Instant sent, ByteView body)>;
  struct Target {
    NodeId node = no_node;
    io::Address address;
    link::Security security;
  };

  // The detector must outlive this.
  PeerProbe(io::Reactor& reactor, liveness::FailureDetector& detector, Target target, MakeRequest make_request,
            OnResponse on_response = {});
  PeerProbe(const PeerProbe&) = delete;
  PeerProbe& operator=(const PeerProbe&) = delete;

  const Target& target() const { return target_; }
  Support support() const { return support_; }
  // Whether the node supports probes, is being probed, and is in that state.
  bool is(liveness::PeerState state) const;
  // Whether the node has responded on a connection that is still open, and is not silent.
  bool is_reached() const;
  // Whether its last attempts to connect have failed at once.
  bool is_refused() const { return refusals_ > 1; }
  // Whether the node takes no part in failure detection: it does not support probes, or has just refused them.
  bool is_absent() const;
  // For how long after a probe was sent its response confirms this node's lease.
  Duration lease_length() const { return detector_.lease_length(target_.node); }
  LivenessMetrics::Peer metrics() const;

  // A probe in flight still completes, so that the length of the node's pause is measured.
  void suspend() { suspended_ = true; }
  void resume();
  // Sends the next probe without waiting for the interval.
  void send_soon();

 private:
  io::Task<void> run();
  io::Task<link::LinkResult<void>> connect(Duration timeout);
  io::Task<link::LinkResult<void>> probe(Duration timeout);

  io::Reactor& reactor_;
  liveness::FailureDetector& detector_;
  Target target_;
  MakeRequest make_request_;
  OnResponse on_response_;
  Support support_ = Support::unknown;
  std::uint64_t refusals_ = 0;  // since the last response to a probe
  Instant refused_at_;          // the start of the last refused attempt
  bool suspended_ = false;
  Instant due_;
  Notifier wake_;
  std::unique_ptr<link::Channel> channel_;
  io::TaskGroup task_;  // last, so that the coroutine is destroyed before the members it uses
};

}  // namespace highwater::engine
