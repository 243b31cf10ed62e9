// Timers of one group machine as values. A timer has a key; setting it again replaces it. Equal deadlines fire in the
// order in which they were set (rule L5).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/machines/group/counted_state.h"
#include "common/foundation/base/time.h"

namespace highwater::group {

struct TimerKey {
  enum class Kind : std::uint8_t {
    classic_heartbeat,      // of a member: its session ends
    classic_join,           // of a group: the rebalance begins without those who have not joined
    classic_sync,           // of a group: members that have not synced are expelled
    consumer_session,       // of a member of a consumer group
    consumer_rebalance,     // of a member: the time to give up revoked partitions
    consumer_join,          // of a classic member in a consumer group
    consumer_sync,          // likewise
    share_session,          // of a member of a share group
    streams_session,        // of a member of a streams group
    streams_rebalance,      // of a member: the time to give up revoked tasks
    streams_initial_delay,  // of a group: more members may join before its first assignment
  };
  static constexpr Kind last_kind = Kind::streams_initial_delay;
  Kind kind;
  GroupText group;
  GroupText member;  // empty where the timer is the group's

  auto operator<=>(const TimerKey&) const = default;
};

class Timers {
 public:
  void set(TimerKey key, Instant deadline);
  void cancel(const TimerKey& key);
  // Of a group that ends, its members' included.
  void cancel_all(std::string_view group);
  bool is_set(const TimerKey& key) const { return by_key_.contains(key); }
  Instant next() const { return by_time_.empty() ? Instant::never() : by_time_.begin()->first.first; }
  // The next one that is due, taken out.
  std::optional<TimerKey> take_due(Instant now);

 private:
  using Place = std::pair<Instant, std::uint64_t>;
  CountedMap<StateKind::groups, Place, TimerKey> by_time_;
  CountedMap<StateKind::groups, TimerKey, Place> by_key_;
  std::uint64_t last_ = 0;
};

}  // namespace highwater::group
