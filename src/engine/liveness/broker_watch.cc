#include "engine/liveness/broker_watch.h"

#include <utility>

namespace highwater::engine {

namespace {

// Version 0 has an empty body.
link::Channel::Outgoing make_ping(link::Channel& channel) { return channel.begin(api::ApiKey::api_versions, 0); }

}  // namespace

BrokerWatch::BrokerWatch(io::Reactor& reactor, const LivenessOptions& options, Logger log)
    : reactor_(reactor), options_(options), log_(std::move(log)), detector_(options.floor) {}

void BrokerWatch::set_brokers(const metadata::MetadataImage& image, NodeId self) {
  for (auto place = watched_.begin(); place != watched_.end();) {
    const NodeId id = place->first;
    const metadata::BrokerImage* broker = image.find_broker(id);
    if (broker == nullptr || broker->epoch != place->second.epoch) {
      place = watched_.erase(place);
      detector_.forget(id);
      continue;
    }
    if (broker->fenced) {
      place->second.probe->suspend();
    } else {
      place->second.probe->resume();
    }
    ++place;
  }
  for (const auto& [id, broker] : image.brokers())
    if (id != self && !broker.fenced && !watched_.contains(id)) start_probe(broker);
}

void BrokerWatch::start_probe(const metadata::BrokerImage& broker) {
  const metadata::ListenerImage* listener = broker.find_listener(options_.broker_listener);
  if (listener == nullptr) return;
  PeerProbe::Target target{broker.id, {listener->host, listener->port}, options_.broker_security};
  watched_[broker.id] = {broker.epoch, std::make_unique<PeerProbe>(reactor_, detector_, std::move(target), make_ping)};
}

void BrokerWatch::tick() {
  detector_.tick(reactor_.now());
  silent_.clear();
  replica::ProbeResults results;
  for (auto& [id, watched] : watched_) {
    const PeerProbe& probe = *watched.probe;
    if (probe.is(liveness::PeerState::silent)) {
      silent_.push_back({id, watched.epoch});
      results[id] = replica::ProbeResult::silent;
    }
    if (probe.is(liveness::PeerState::responsive) && !probe.is_refused()) results[id] = replica::ProbeResult::responds;
    if (probe.support() == PeerProbe::Support::unsupported) results[id] = replica::ProbeResult::unsupported;
    log_change(id, watched);
  }
  if (results == published_) return;
  published_ = std::move(results);
  if (options_.on_probe_results) options_.on_probe_results(published_);
}

void BrokerWatch::log_change(NodeId id, Watched& watched) {
  if (!watched.logged_silent && watched.probe->is(liveness::PeerState::silent)) {
    watched.logged_silent = true;
    ++silences_;
    log_.warn("Broker {} has not responded for {} ms; reporting it to the controller", id, detector_.limit(id).ms());
  } else if (watched.logged_silent && watched.probe->is(liveness::PeerState::responsive)) {
    watched.logged_silent = false;
    log_.info("Broker {} is no longer silent", id);
  }
}

void BrokerWatch::add_metrics(LivenessMetrics& metrics) const {
  metrics.silences += silences_;
  for (const auto& [id, watched] : watched_)
    if (watched.probe->support() == PeerProbe::Support::supported) metrics.peers.push_back(watched.probe->metrics());
}

}  // namespace highwater::engine
