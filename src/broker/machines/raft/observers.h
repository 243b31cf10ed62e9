// Who follows the metadata log without a vote, as its leader sees them: how far each has come, when it last asked, when
// it last had everything. Who asks no more is forgotten. Kafka: LeaderState.observerStates.
#pragma once

#include <compare>
#include <map>
#include <optional>

#include "broker/machines/raft/voters.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::raft {

struct ObserverProgress {
  Offset log_end = 0;  // of the observer
  Instant asked;
  std::optional<Instant> caught_up;  // since when it has known all that there was then
  Offset leader_end = 0;             // as it was when the observer asked
};

class Observers {
 public:
  // More than Kafka has brokers in a cluster. Beyond it the one that was silent longest is forgotten.
  static constexpr std::size_t observers_max = 10'000;
  static constexpr Duration silence_max = Duration::from_seconds(300);

  // `since` is when this leader was elected.
  explicit Observers(Instant since = {}) : since_(since) {}

  // It holds everything below `log_end`, while the leader's log ends at `leader_end`.
  void on_fetch(const ReplicaKey& observer, Offset log_end, Offset leader_end, Instant now);
  void forget_silent(Instant now);
  // Whether the node has certainly not fetched for silence_max. A new leader does not know that of any node.
  bool is_silent(NodeId node, Instant now) const;
  // It asked within the hour, and had everything once: as a voter it would hold nothing up.
  bool has_caught_up(const ReplicaKey& observer, Instant now) const;

  struct ByKey {
    bool operator()(const ReplicaKey& left, const ReplicaKey& right) const {
      return left.id != right.id ? left.id < right.id : left.directory < right.directory;
    }
  };
  const std::map<ReplicaKey, ObserverProgress, ByKey>& all() const { return all_; }

 private:
  Instant since_;
  std::map<ReplicaKey, ObserverProgress, ByKey> all_;
};

}  // namespace highwater::raft
