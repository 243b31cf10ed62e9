#include "broker/machines/controller/heartbeats.h"

#include <algorithm>

#include "common/foundation/base/check.h"

namespace highwater::controller {

namespace {

// A look that comes so much later than the deadline was not on time.
constexpr Duration lateness_max = Duration::from_ms(100);
constexpr Duration reprieve = Duration::from_ms(500);
// The setup time covers at least one round trip. Reconnecting takes three, or six if the broker first asks another
// controller for the leader.
constexpr std::int64_t setups_per_reconnect = 8;
constexpr Duration reconnect_time_max = Duration::from_seconds(4);
// Brokers that disconnect together have more likely lost a proxy than died.
constexpr Duration shared_outage_extension = Duration::from_seconds(2);

}  // namespace

void BrokerHeartbeats::register_broker(NodeId broker, BrokerEpoch epoch, Fencing fencing) {
  State& state = brokers_[broker];
  if (state.epoch != epoch) state = State{.epoch = epoch};
  state.fencing = fencing;
}

void BrokerHeartbeats::hear(NodeId broker, BrokerEpoch epoch, Instant now) {
  const auto found = brokers_.find(broker);
  if (found == brokers_.end() || found->second.epoch != epoch) return;
  found->second.heard = now;
  found->second.is_presumed = false;
  found->second.was_disconnected = false;
  found->second.lost.reset();
  found->second.reprieved_until.reset();
}

void BrokerHeartbeats::presume_alive(NodeId broker, BrokerEpoch epoch, Instant now) {
  hear(broker, epoch, now);
  brokers_.at(broker).is_presumed = true;
}

bool BrokerHeartbeats::is_presumed_alive(NodeId broker) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.is_presumed;
}

bool BrokerHeartbeats::was_disconnected(NodeId broker) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.was_disconnected;
}

bool BrokerHeartbeats::is_disconnected(NodeId broker) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.lost.has_value();
}

void BrokerHeartbeats::see(NodeId broker) {
  const auto found = brokers_.find(broker);
  if (found != brokers_.end()) found->second.lost.reset();
}

void BrokerHeartbeats::lose_connection(NodeId broker, BrokerEpoch epoch, Instant now, Duration setup_time) {
  const auto found = brokers_.find(broker);
  if (found == brokers_.end() || found->second.epoch != epoch || found->second.lost.has_value()) return;
  const Duration reconnect_time = std::min(setup_time * setups_per_reconnect, reconnect_time_max);
  found->second.lost = Loss{now, std::max(patience_.lost_connection, reconnect_time), Outage::one_broker};
  found->second.was_disconnected = true;
  classify_losses(now);
}

void BrokerHeartbeats::set_reached(const std::map<NodeId, BrokerEpoch>& reached, Instant now) {
  find_running(now);
  for (auto& [id, state] : brokers_) {
    const auto found = reached.find(id);
    state.is_reached = found != reached.end() && found->second == state.epoch;
    if (!state.is_reached && state.lost.has_value() && state.lost->is_running)
      state.lost = Loss{now, state.lost->grace};
  }
  classify_losses(now);
}

void BrokerHeartbeats::find_running(Instant now) {
  for (auto& [id, state] : brokers_)
    if (state.is_reached && grace_end(state) < now) state.lost->is_running = true;
}

std::vector<NodeId> BrokerHeartbeats::running_disconnected() const {
  std::vector<NodeId> found;
  for (const auto& [id, state] : brokers_)
    if (state.is_serving() && state.lost.has_value() && state.lost->is_running) found.push_back(id);
  return found;
}

bool BrokerHeartbeats::has_expired_early(NodeId broker) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.has_expired_early;
}

BrokerHeartbeats::Outage BrokerHeartbeats::current_outage() const {
  std::size_t disconnected = 0;
  bool has_local = false;
  bool has_remote = false;
  for (const auto& [id, state] : brokers_) {
    if (!state.is_serving()) continue;
    if (state.lost.has_value()) {
      if (state.may_be_dead()) ++disconnected;
    } else if (id == local_) {
      has_local = true;
    } else {
      has_remote = true;
    }
  }
  if (disconnected <= 1 && (has_local || has_remote)) return Outage::one_broker;
  return has_remote ? Outage::several_brokers : Outage::all_brokers;
}

// The first broker that reconnects must not get the others fenced: they keep the extended grace, and after an outage of
// all brokers it starts only now.
void BrokerHeartbeats::classify_losses(Instant now) {
  const Outage outage = current_outage();
  for (auto& [id, state] : brokers_) {
    if (!state.is_serving() || !state.may_be_dead()) continue;
    Loss& loss = *state.lost;
    if (outage >= loss.outage) {
      loss.outage = outage;
    } else if (loss.outage == Outage::all_brokers) {
      loss.outage = Outage::several_brokers;
      loss.since = now;
    }
  }
}

void BrokerHeartbeats::end_session(NodeId broker) {
  const auto found = brokers_.find(broker);
  if (found != brokers_.end()) found->second.heard.reset();
}

Instant BrokerHeartbeats::grace_end(const State& state) {
  if (!state.heard.has_value() || !state.may_be_dead() || state.lost->outage == Outage::all_brokers)
    return Instant::never();
  const Duration extension = state.lost->outage == Outage::several_brokers ? shared_outage_extension : Duration{};
  return state.lost->since + state.lost->grace + extension;
}

Instant BrokerHeartbeats::deadline(const State& state) const {
  if (!state.heard.has_value()) return Instant::never();
  Instant over = *state.heard + patience_.session;
  if (!state.is_reached) over = std::min(over, grace_end(state));
  return state.reprieved_until.has_value() ? std::max(over, *state.reprieved_until) : over;
}

bool BrokerHeartbeats::has_session(NodeId broker, BrokerEpoch epoch, Instant now) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.epoch == epoch && found->second.heard.has_value() &&
         !found->second.may_be_dead() && deadline(found->second) >= now;
}

BrokerStanding BrokerHeartbeats::standing(NodeId broker) const {
  const auto found = brokers_.find(broker);
  HW_CHECK(found != brokers_.end());
  if (found->second.leaving_offset != no_offset) return BrokerStanding::leaving;
  return found->second.fencing == Fencing::fenced ? BrokerStanding::fenced : BrokerStanding::active;
}

BrokerStanding BrokerHeartbeats::next_standing(NodeId broker, const Wishes& wishes,
                                               const Circumstances& circumstances) const {
  const BrokerStanding now = standing(broker);
  switch (now) {
    case BrokerStanding::fenced:
      if (wishes.shut_down) return BrokerStanding::gone;
      // A broker that has not seen its own registration could still act on an older epoch's leadership.
      if (!wishes.fence && wishes.metadata_offset >= circumstances.registration_offset) return BrokerStanding::active;
      return BrokerStanding::fenced;
    case BrokerStanding::active:
      if (wishes.fence) return wishes.shut_down ? BrokerStanding::gone : BrokerStanding::fenced;
      if (!wishes.shut_down) return BrokerStanding::active;
      return circumstances.leads_any ? BrokerStanding::leaving : BrokerStanding::gone;
    case BrokerStanding::leaving:
      if (circumstances.leads_any) return BrokerStanding::leaving;
      return brokers_.at(broker).leaving_offset <= lowest_active_offset() ? BrokerStanding::gone
                                                                          : BrokerStanding::leaving;
    case BrokerStanding::gone:
      return BrokerStanding::gone;
  }
  return now;
}

void BrokerHeartbeats::note(NodeId broker, Fencing fencing, Offset metadata_offset) {
  State& state = brokers_.at(broker);
  state.fencing = fencing;
  state.metadata_offset = metadata_offset;
  if (fencing == Fencing::fenced) state.leaving_offset = no_offset;
}

void BrokerHeartbeats::begin_leaving(NodeId broker, Offset offset) {
  State& state = brokers_.at(broker);
  HW_CHECK(state.fencing == Fencing::unfenced);
  if (state.leaving_offset == no_offset) state.leaving_offset = offset;
}

bool BrokerHeartbeats::is_leaving(NodeId broker) const {
  const auto found = brokers_.find(broker);
  return found != brokers_.end() && found->second.leaving_offset != no_offset;
}

Offset BrokerHeartbeats::lowest_active_offset() const {
  Offset lowest = INT64_MAX;
  for (const auto& [id, state] : brokers_) {
    if (state.fencing == Fencing::unfenced && state.leaving_offset == no_offset) {
      lowest = std::min(lowest, state.metadata_offset);
    }
  }
  return lowest;
}

std::optional<BrokerHeartbeats::Expired> BrokerHeartbeats::take_expired(Instant now) {
  classify_losses(now);
  find_running(now);
  for (auto& [id, state] : brokers_) {
    const Instant over = deadline(state);
    if (over >= now) continue;
    if (!state.reprieved_until.has_value() && over + lateness_max < now) {
      state.reprieved_until = now + reprieve;
      continue;
    }
    state.has_expired_early = now <= *state.heard + patience_.session;
    state.heard.reset();
    return Expired{id, state.epoch};
  }
  return std::nullopt;
}

std::optional<NodeId> BrokerHeartbeats::find_expired(Instant now) const {
  for (const auto& [id, state] : brokers_) {
    if (deadline(state) < now) return id;
  }
  return std::nullopt;
}

Instant BrokerHeartbeats::next_deadline() const {
  Instant earliest = Instant::never();
  for (const auto& [id, state] : brokers_)
    earliest = std::min({earliest, deadline(state), state.is_reached ? grace_end(state) : Instant::never()});
  return earliest;
}

}  // namespace highwater::controller
