#include "broker/machines/replica/pulse.h"

#include <algorithm>

namespace highwater::replica {

namespace {

// Silence that ends within this multiple of the limit was a short pause.
constexpr std::int64_t pause_factor = 4;
// The limit after a short pause, until the broker has been on time for a while. Writes wait that long for it.
constexpr std::int64_t patience_factor = 2;
// For a broker that runs but does not fetch, as when its disk hangs.
constexpr std::int64_t responding_factor = 16;
constexpr Duration patience_lasts = Duration::from_seconds(60);

}  // namespace

void Pulse::on_fetch(NodeId id, Instant now) {
  const auto [at, is_new] = brokers_.try_emplace(id);
  Broker& broker = at->second;
  if (is_new) broker.silence_max = silence_max_;
  if (broker.silent && now - broker.answered_at < silence_max_ * pause_factor) {
    broker.silence_max = silence_max_ * patience_factor;
    broker.last_false_alarm = now;
  } else if (broker.silence_max > silence_max_ && now - broker.last_false_alarm > patience_lasts) {
    broker.silence_max = silence_max_;
  }
  broker.silent = false;
  ++broker.unanswered;
}

void Pulse::on_answer(NodeId id, Instant now) {
  const auto broker = brokers_.find(id);
  if (broker == brokers_.end() || broker->second.unanswered == 0) return;
  --broker->second.unanswered;
  broker->second.answered_at = now;
}

bool Pulse::is_overdue(NodeId id, const Broker& broker, Instant now) const {
  const Duration silence = now - broker.answered_at;
  const auto probed = probe_results_.find(id);
  if (probed == probe_results_.end() || probed->second == ProbeResult::silent) return silence > broker.silence_max;
  return probed->second == ProbeResult::responds && silence > silence_max_ * responding_factor;
}

std::vector<NodeId> Pulse::tick(Instant now) {
  const Duration late = last_tick_ == Instant() ? Duration() : now - last_tick_ - beat;
  last_tick_ = now;
  std::vector<NodeId> silent;
  if (silence_max_ <= Duration()) return silent;
  for (auto& [id, broker] : brokers_) {
    if (late > beat) broker.answered_at = std::min(broker.answered_at + late, now);
    if (broker.silent || broker.unanswered > 0 || !is_overdue(id, broker, now)) continue;
    broker.silent = true;
    silent.push_back(id);
  }
  return silent;
}

bool Pulse::is_silent(NodeId id) const {
  const auto broker = brokers_.find(id);
  return broker != brokers_.end() && broker->second.silent;
}

}  // namespace highwater::replica
