#include "broker/machines/group/timers.h"

namespace highwater::group {

void Timers::set(TimerKey key, Instant deadline) {
  cancel(key);
  const Place place{deadline, ++last_};
  by_time_.emplace(place, key);
  by_key_.emplace(std::move(key), place);
}

void Timers::cancel(const TimerKey& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  by_time_.erase(found->second);
  by_key_.erase(found);
}

void Timers::cancel_all(std::string_view group) {
  for (int kind = 0; kind <= static_cast<int>(TimerKey::last_kind); ++kind) {
    auto at = by_key_.lower_bound(TimerKey{static_cast<TimerKey::Kind>(kind), std::string(group), {}});
    while (at != by_key_.end() && static_cast<int>(at->first.kind) == kind && at->first.group == group) {
      by_time_.erase(at->second);
      at = by_key_.erase(at);
    }
  }
}

std::optional<TimerKey> Timers::take_due(Instant now) {
  if (by_time_.empty() || by_time_.begin()->first.first > now) return std::nullopt;
  TimerKey key = std::move(by_time_.begin()->second);
  by_time_.erase(by_time_.begin());
  by_key_.erase(key);
  return key;
}

}  // namespace highwater::group
