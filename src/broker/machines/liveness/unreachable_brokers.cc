#include "broker/machines/liveness/unreachable_brokers.h"

#include <set>

namespace highwater::liveness {

namespace {

constexpr std::int64_t return_factor = 5;

}  // namespace

void UnreachableBrokers::tick(const std::vector<Reporter>& reporters, Instant now) {
  std::map<NodeId, BrokerEpoch> epochs;
  for (const Reporter& reporter : reporters) epochs[reporter.broker.node] = reporter.broker.epoch;
  std::map<NodeId, std::set<NodeId>> witnesses;  // by suspect
  for (const Reporter& reporter : reporters) {
    for (const BrokerId& suspect : reporter.suspects) {
      const auto reporting = epochs.find(suspect.node);
      if (reporting == epochs.end() || reporting->second != suspect.epoch || suspect == reporter.broker) continue;
      witnesses[suspect.node].insert(reporter.broker.node);
      suspects_.try_emplace(suspect.node);
    }
  }
  for (auto& [id, suspect] : suspects_) {
    const std::size_t agreeing = witnesses[id].size();
    const std::size_t peers = reporters.size() - epochs.count(id);
    const bool is_contradicted =
        suspect.is_unreachable ? agreeing == 0 || 2 * agreeing < peers : agreeing >= 2 && agreeing == peers;
    if (!is_contradicted) {
      suspect.contradicted_since.reset();
    } else if (!suspect.contradicted_since.has_value()) {
      suspect.contradicted_since = now;
    } else if (now - *suspect.contradicted_since >=
               (suspect.is_unreachable ? floor_ * return_factor : agreement_time_)) {
      suspect = {!suspect.is_unreachable, std::nullopt};
    }
  }
  std::erase_if(suspects_, [](const auto& entry) {
    return !entry.second.is_unreachable && !entry.second.contradicted_since.has_value();
  });
}

std::vector<NodeId> UnreachableBrokers::all() const {
  std::vector<NodeId> found;
  for (const auto& [id, suspect] : suspects_)
    if (suspect.is_unreachable) found.push_back(id);
  return found;
}

}  // namespace highwater::liveness
