#include "broker/engine/quorum/liveness/broker_watch.h"

#include <algorithm>
#include <utility>

#include "common/foundation/wire/reader.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"

namespace highwater::engine {

namespace {

constexpr std::int16_t ping_version = 3;  // the first with features

link::Channel::Outgoing make_ping(link::Channel& channel) {
  messages::ApiVersionsRequest ping;
  ping.client_software_name = "highwater";
  ping.client_software_version = "4.4";
  link::Channel::Outgoing request = channel.begin(api::ApiKey::api_versions, ping_version);
  encode(request.writer, ping, ping_version);
  return request;
}

std::optional<replica::DiskState> disk_state_in(const messages::ApiVersionsResponse& response) {
  for (const auto& feature : response.finalized_features) {
    if (feature.name.view() != replica::disk_feature) continue;
    for (const auto state : {replica::DiskState::writable, replica::DiskState::unwritable})
      if (feature.max_version_level == std::to_underlying(state)) return state;
    return replica::DiskState::unchecked;
  }
  return std::nullopt;
}

}  // namespace

BrokerWatch::BrokerWatch(io::Reactor& reactor, const LivenessOptions& options, Logger log)
    : reactor_(reactor),
      options_(options),
      log_(std::move(log)),
      detector_(options.floor, options.delay_tolerance_max()) {}

void BrokerWatch::set_brokers(const metadata::MetadataImage& image, NodeId self) {
  for (auto place = watched_.begin(); place != watched_.end();) {
    const NodeId id = place->first;
    const metadata::BrokerImage* broker = image.find_broker(id);
    if (broker == nullptr || broker->epoch != place->second.epoch) {
      place = watched_.erase(place);
      detector_.forget(id);
      continue;
    }
    place->second.is_fenced = broker->fenced;
    if (broker->fenced) {
      place->second.probe->suspend();
    } else {
      place->second.probe->resume();
    }
    ++place;
  }
  peers_.clear();
  for (const auto& [id, broker] : image.brokers()) {
    if (id == self) continue;
    peers_.push_back({id, broker.epoch});
    if (!broker.fenced && !watched_.contains(id)) start_probe(broker);
  }
}

std::optional<liveness::Reach> BrokerWatch::reach() const {
  if (peers_.empty()) return std::nullopt;
  liveness::Reach reach;
  for (const liveness::BrokerId& peer : peers_) {
    reach.newest_epoch = std::max(reach.newest_epoch, peer.epoch);
    const auto watched = watched_.find(peer.node);
    if (watched == watched_.end() || !watched->second.probe->is_reached()) reach.except.push_back(peer.node);
  }
  std::ranges::sort(reach.except);
  return reach;
}

void BrokerWatch::start_probe(const metadata::BrokerImage& broker) {
  const metadata::ListenerImage* listener = broker.find_listener(options_.broker_listener);
  if (listener == nullptr) return;
  PeerProbe::Target target{broker.id, {listener->host, listener->port}, options_.broker_security};
  Watched& watched = watched_[broker.id];
  watched.epoch = broker.epoch;
  watched.probe =
      std::make_unique<PeerProbe>(reactor_, detector_, std::move(target), make_ping,
                                  [&watched](Instant sent, ByteView body) { on_response(watched, sent, body); });
}

void BrokerWatch::on_response(Watched& watched, Instant sent, ByteView body) {
  messages::ApiVersionsResponse response;
  wire::Reader reader(body);
  if (!decode(reader, ping_version, response) || response.error_code != 0) return;
  watched.disks = disk_state_in(response);
  // A newer offset would keep moving away while the metadata changes steadily.
  if (watched.pending.has_value() && sent < watched.pending->until) return;
  watched.pending = Confirmation{sent + watched.probe->lease_length(), response.finalized_features_epoch};
}

std::vector<liveness::Lease::Contact> BrokerWatch::lease_contacts() const {
  std::vector<liveness::Lease::Contact> contacts;
  for (const auto& [id, watched] : watched_)
    if (!watched.is_fenced) contacts.push_back({watched.probe->is_absent(), watched.confirmed_until});
  return contacts;
}

void BrokerWatch::publish_disks() {
  replica::PeerDisks disks;
  for (const auto& [id, watched] : watched_) {
    if (watched.probe->support() == PeerProbe::Support::unsupported || !watched.disks.has_value()) continue;
    const bool is_current = watched.probe->is(liveness::PeerState::responsive) && !watched.probe->is_refused();
    disks[id] = is_current ? *watched.disks : replica::DiskState::unchecked;
  }
  if (disks == published_disks_) return;
  published_disks_ = std::move(disks);
  if (options_.on_peer_disks) options_.on_peer_disks(published_disks_);
}

void BrokerWatch::tick(Offset applied) {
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
    if (watched.pending.has_value() && watched.pending->metadata_offset <= applied)
      watched.confirmed_until = std::exchange(watched.pending, std::nullopt)->until;
    log_change(id, watched);
  }
  publish_disks();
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
    log_.info("Broker {} is responding again", id);
  }
}

void BrokerWatch::add_metrics(LivenessMetrics& metrics) const {
  metrics.silences += silences_;
  for (const auto& [id, watched] : watched_)
    if (watched.probe->support() == PeerProbe::Support::supported) metrics.peers.push_back(watched.probe->metrics());
}

}  // namespace highwater::engine
