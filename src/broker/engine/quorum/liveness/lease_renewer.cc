#include "broker/engine/quorum/liveness/lease_renewer.h"

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/raft/raft_driver.h"
#include "common/foundation/wire/reader.h"
#include "common/protocol/messages/broker_heartbeat_response.h"

namespace highwater::engine {

namespace {

// After a pause of this process the lease is back within a round trip, which is not worth a warning.
constexpr std::int64_t expired_ticks_logged = 20;

}  // namespace

LeaseRenewer::LeaseRenewer(Deps deps, Duration floor) : deps_(std::move(deps)), detector_(floor) {}

void LeaseRenewer::follow_voters() {
  const std::vector<KnownController> others = deps_.driver.other_voters();
  // A new epoch may be led by another program on the same address.
  const bool is_new_epoch = std::exchange(epoch_, deps_.driver.raft().epoch()) != deps_.driver.raft().epoch();
  std::erase_if(voters_, [&](const auto& entry) {
    const PeerProbe& probe = *entry.second.probe;
    const auto listed = std::ranges::find(others, entry.first, &KnownController::id);
    const bool stays = listed != others.end() && listed->address == probe.target().address &&
                       !(is_new_epoch && probe.support() == PeerProbe::Support::unsupported);
    if (!stays) detector_.forget(entry.first);
    return !stays;
  });
  for (const KnownController& other : others) {
    const auto [place, is_new] = voters_.try_emplace(other.id);
    if (!is_new) continue;
    Voter& voter = place->second;
    voter.probe = std::make_unique<PeerProbe>(
        deps_.reactor, detector_, PeerProbe::Target{other.id, other.address, deps_.security},
        [this, &voter](link::Channel& channel) { return make_request(voter, channel); },
        [&voter](Instant sent, ByteView body) { on_response(voter, sent, body); });
  }
}

link::Channel::Outgoing LeaseRenewer::make_request(Voter& voter, link::Channel& channel) const {
  link::Channel::Outgoing request = channel.begin(api::ApiKey::broker_heartbeat, liveness::report_heartbeat_version);
  liveness::encode_lease_request(request.writer, deps_.lease.request(self_, metadata_offset_));
  voter.sent_version = deps_.lease.version();
  return request;
}

void LeaseRenewer::on_response(Voter& voter, Instant sent, ByteView body) {
  messages::BrokerHeartbeatResponse response;
  wire::Reader reader(body);
  if (!decode(reader, liveness::report_heartbeat_version, response) || response.error_code != 0) return;
  if (!response.is_fenced) voter.contact.stored_version = voter.sent_version;
  if (response.is_caught_up) voter.contact.confirmed_until = sent + voter.probe->lease_length();
}

void LeaseRenewer::tick(liveness::BrokerId self, Offset metadata_offset,
                        std::vector<liveness::Lease::Contact> brokers) {
  self_ = self;
  metadata_offset_ = metadata_offset;
  follow_voters();
  liveness::Lease::Contacts contacts;
  contacts.is_voter = deps_.driver.raft().is_voter();
  contacts.leads_quorum = deps_.driver.leads();
  contacts.brokers = std::move(brokers);
  for (auto& [id, voter] : voters_) {
    voter.contact.is_absent = voter.probe->is_absent();
    if (!voter.contact.is_absent && voter.sent_version != deps_.lease.version()) voter.probe->send_soon();
    // A controller that only refuses connections may have a successor already.
    if (id == deps_.driver.leader() && voter.probe->support() == PeerProbe::Support::unsupported)
      contacts.is_controller_absent = true;
    contacts.voters.push_back(voter.contact);
  }
  deps_.lease.update(contacts, deps_.reactor.now());
  log_change();
}

void LeaseRenewer::log_change() {
  if (is_held()) {
    if (std::exchange(expired_ticks_, 0) >= expired_ticks_logged)
      deps_.log.info("The leader lease is renewed; the partitions that this broker leads are served normally again");
  } else if (++expired_ticks_ == expired_ticks_logged) {
    deps_.log.warn(
        "The leader lease has expired: neither the controller nor a majority of the brokers has renewed it. Until it "
        "is renewed, the partitions that this broker leads serve no consumers and acknowledge only replicated writes. "
        "Check this broker's network connections");
  }
}

}  // namespace highwater::engine
