#include "broker/machines/raft/observers.h"

#include <algorithm>

namespace highwater::raft {

void Observers::on_fetch(const ReplicaKey& observer, Offset log_end, Offset leader_end, Instant now) {
  const auto asked = [](const auto& entry) { return entry.second.asked; };
  if (all_.size() >= observers_max && !all_.contains(observer)) all_.erase(std::ranges::min_element(all_, {}, asked));
  const auto [place, is_new] = all_.try_emplace(observer);
  ObserverProgress& progress = place->second;
  if (log_end >= leader_end) {
    progress.caught_up = now;
  } else if (!is_new && log_end >= progress.leader_end) {
    // What it lacks came after it had asked last.
    progress.caught_up = progress.asked;
  }
  progress.log_end = log_end;
  progress.leader_end = leader_end;
  progress.asked = now;
}

bool Observers::is_silent(NodeId node, Instant now) const {
  const auto has_fetched = [&](const auto& entry) {
    return entry.first.id == node && now - entry.second.asked < silence_max;
  };
  return now - since_ >= silence_max && std::ranges::none_of(all_, has_fetched);
}

bool Observers::has_caught_up(const ReplicaKey& observer, Instant now) const {
  const auto found = all_.find(observer);
  return found != all_.end() && found->second.caught_up.has_value() &&
         now - found->second.asked < Duration::from_seconds(3600);
}

void Observers::forget_silent(Instant now) {
  std::erase_if(all_, [now](const auto& entry) { return now - entry.second.asked >= silence_max; });
}

}  // namespace highwater::raft
