#include "broker/machines/liveness/reached_brokers.h"

#include <algorithm>
#include <utility>

namespace highwater::liveness {

namespace {

// Brokers that die together have reported each other as reached. Those reports must expire within the 2 s by which the
// controller extends their grace period, so this time follows neither the settings nor the sender's delays.
constexpr Duration pause_max = Duration::from_seconds(1);

}  // namespace

ReachedBrokers::ReachedBrokers() : detector_(pause_max) {}

bool ReachedBrokers::is_unfenced(const BrokerId& broker) const {
  const auto found = unfenced_.find(broker.node);
  return found != unfenced_.end() && found->second == broker.epoch;
}

void ReachedBrokers::forget(NodeId witness) {
  witnesses_.erase(witness);
  detector_.forget(witness);
}

void ReachedBrokers::set_unfenced(Epochs brokers) {
  const Epochs former = std::exchange(unfenced_, std::move(brokers));
  for (const auto& [id, epoch] : former)
    if (!is_unfenced({id, epoch})) forget(id);
}

void ReachedBrokers::on_report(const Report& report, Instant now) {
  if (!is_unfenced(report.sender)) return;
  if (!report.reach.has_value()) return forget(report.sender.node);
  witnesses_[report.sender.node] = *report.reach;
  detector_.watch(report.sender.node, now);
}

ReachedBrokers::Epochs ReachedBrokers::tick(Instant now) {
  detector_.tick(now);
  for (const auto& [id, epoch] : unfenced_)
    if (witnesses_.contains(id) && detector_.state(id) == PeerState::silent) forget(id);
  Epochs reached;
  for (const auto& [id, epoch] : unfenced_) {
    const BrokerId broker{id, epoch};
    const auto reaches = [&](const auto& witness) {
      return witness.first != broker.node && witness.second.includes(broker);
    };
    if (std::ranges::any_of(witnesses_, reaches)) reached.emplace(id, epoch);
  }
  return reached;
}

}  // namespace highwater::liveness
