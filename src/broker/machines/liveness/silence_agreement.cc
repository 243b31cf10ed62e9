#include "broker/machines/liveness/silence_agreement.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace highwater::liveness {

void SilenceAgreement::set_brokers(const std::vector<Registration>& registrations, Instant now) {
  std::map<NodeId, Broker> next;
  own_broker_.reset();
  for (const auto& [id, fenced] : registrations) {
    if (id.node == self_) {
      own_broker_ = Registration{id, fenced};
      continue;
    }
    Broker& broker = next[id.node];
    const auto known = brokers_.find(id.node);
    if (known != brokers_.end() && known->second.epoch == id.epoch) broker = std::move(known->second);
    // The heartbeat that has unfenced a broker is a sign of life.
    if (broker.epoch != id.epoch || (broker.fenced && !fenced)) detector_.watch(id.node, now);
    broker.epoch = id.epoch;
    broker.fenced = fenced;
  }
  for (const auto& [id, broker] : brokers_)
    if (!next.contains(id)) detector_.forget(id);
  brokers_ = std::move(next);
}

void SilenceAgreement::on_report(Report report, Instant now) {
  if (report.sender.node == self_) {
    own_report_ = std::move(report);
    return;
  }
  const auto found = brokers_.find(report.sender.node);
  if (found == brokers_.end() || found->second.epoch != report.sender.epoch) return;
  found->second.has_reported = true;
  found->second.suspects = std::move(report.silent);
  detector_.on_heard(report.sender.node, now);
}

bool SilenceAgreement::is_silent(NodeId id) const {
  const auto found = brokers_.find(id);
  return found != brokers_.end() && !found->second.fenced && detector_.state(id) == PeerState::silent;
}

void SilenceAgreement::find_unreachable(Instant now) {
  std::vector<UnreachableBrokers::Reporter> reporters;
  if (own_broker_.has_value() && !own_broker_->fenced && own_broker_->broker == own_report_.sender)
    reporters.push_back({own_report_.sender, own_report_.silent});
  for (const auto& [id, broker] : brokers_)
    if (!broker.fenced && broker.has_reported && detector_.state(id) == PeerState::responsive)
      reporters.push_back({{id, broker.epoch}, broker.suspects});
  unreachable_.tick(reporters, now);
}

std::vector<SilenceAgreement::Verdict> SilenceAgreement::tick(Instant now) {
  detector_.tick(now);
  find_unreachable(now);
  std::size_t reporting = 0;
  std::size_t stopped_reporting = 0;
  std::map<NodeId, std::vector<NodeId>> witnesses;  // by suspect
  for (const auto& [id, broker] : brokers_) {
    if (broker.fenced || !broker.has_reported) continue;
    if (is_silent(id)) ++stopped_reporting;
    if (detector_.state(id) != PeerState::responsive) continue;
    ++reporting;
    for (const BrokerId& suspect : broker.suspects) {
      if (!is_silent(suspect.node) || brokers_.at(suspect.node).epoch != suspect.epoch) continue;
      std::vector<NodeId>& agreeing = witnesses[suspect.node];
      if (agreeing.empty() || agreeing.back() != id) agreeing.push_back(id);
    }
  }
  const auto never_reported = [this](const auto& entry) { return !brokers_.at(entry.first).has_reported; };
  const auto silent = stopped_reporting + static_cast<std::size_t>(std::ranges::count_if(witnesses, never_reported));
  std::vector<Verdict> verdicts;
  // Otherwise the fault is as likely on the controller's side.
  if (reporting + 1 <= silent) return verdicts;
  for (auto& [id, agreeing] : witnesses) {
    if (2 * agreeing.size() >= reporting)
      verdicts.push_back({{id, brokers_.at(id).epoch}, detector_.limit(id), std::move(agreeing)});
  }
  return verdicts;
}

}  // namespace highwater::liveness
