#include "broker/engine/quorum/liveness/controller_watch.h"

#include <utility>

#include "broker/engine/quorum/raft/raft_driver.h"

namespace highwater::engine {

ControllerWatch::ControllerWatch(io::Reactor& reactor, ControllerLink& link, const RaftDriver& driver,
                                 const LivenessOptions& options, Logger log)
    : reactor_(reactor),
      link_(link),
      driver_(driver),
      log_(std::move(log)),
      replaces_brokers_(options.replaces_brokers),
      detector_(options.floor, options.delay_tolerance_max()) {}

void ControllerWatch::set_report(liveness::Report report) {
  if (report == report_) return;
  report_ = std::move(report);
  if (probe_.has_value()) probe_->send_soon();
}

link::Channel::Outgoing ControllerWatch::make_request(link::Channel& channel) const {
  link::Channel::Outgoing request = channel.begin(api::ApiKey::broker_heartbeat, liveness::report_heartbeat_version);
  liveness::encode_report(request.writer, report_);
  return request;
}

// During an election the former leader is still probed. A new epoch may be led by another program on the same address.
void ControllerWatch::follow_leader() {
  const std::optional<KnownController> leader = link_.leader();
  if (!leader.has_value() || leader->id != driver_.leader() || leader->id == report_.sender.node) return;
  const Epoch epoch = driver_.raft().epoch();
  if (probe_.has_value() && epoch == epoch_ && probe_->target().address == leader->address) return;
  stop();
  epoch_ = epoch;
  probe_.emplace(reactor_, detector_, PeerProbe::Target{leader->id, leader->address, link_.options().security},
                 [this](link::Channel& channel) { return make_request(channel); });
}

void ControllerWatch::tick() {
  detector_.tick(reactor_.now());
  follow_leader();
  if (!probe_.has_value()) return;
  const PeerProbe::Target& leader = probe_->target();
  if (!is_silent_ && probe_->is(liveness::PeerState::silent)) {
    is_silent_ = true;
    ++silences_;
    log_.warn("The active controller, node {}, has not responded for {} ms", leader.node,
              detector_.limit(leader.node).ms());
    // The only voter has no successor. Heartbeats should be waiting for it when its pause ends.
    if (replaces_brokers_ || driver_.raft().voters().size() != 1) link_.avoid({leader.node, leader.address});
  } else if (is_silent_ && detector_.state(leader.node) == liveness::PeerState::responsive) {
    is_silent_ = false;
    log_.info("Controller {} is responding again", leader.node);
    link_.avoid_none();
  }
}

std::optional<NodeId> ControllerWatch::stop() {
  if (!probe_.has_value()) return std::nullopt;
  const NodeId former = probe_->target().node;
  probe_.reset();
  link_.avoid_none();
  return std::exchange(is_silent_, false) ? std::optional(former) : std::nullopt;
}

void ControllerWatch::add_metrics(LivenessMetrics& metrics) const {
  metrics.silences += silences_;
  if (!probe_.has_value() || probe_->support() != PeerProbe::Support::supported) return;
  metrics.peers.emplace_back(probe_->metrics()).is_controller = true;
}

}  // namespace highwater::engine
