// The reassignments in progress, whoever started them: which destinations they wait for, and their cancellation.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "client/balance/survey.h"

namespace highwater::balance {

// Until the brokers' metadata shows what the controller has done.
inline constexpr Duration metadata_delay_max = Duration::from_seconds(15);
// As highwater.auto.balance.dead.broker.ms.
inline constexpr Duration default_dead_after = Duration::from_seconds(600);

struct RunningMove {
  Move move;
  Replicas unavailable;           // destinations that are down, or whose new replica is offline
  bool can_be_cancelled = false;  // without losing records
};
using RunningMoves = std::vector<RunningMove>;

io::Task<admin::Result<RunningMoves>> running_moves(admin::Client client);

// Ascending.
Replicas unavailable_destinations(const RunningMoves& moves);

// Cancels all or, if one cannot be cancelled without losing records, the others and fails. Waits until the metadata
// shows it. Their throttle stays.
io::Task<admin::Status> cancel_moves(admin::Client client, RunningMoves moves);

// How long destinations have been unavailable without interruption.
class Absences {
 public:
  explicit Absences(Duration dead_after) : dead_after_(dead_after) {}

  // Returns a broker that counts as dead.
  std::optional<NodeId> update(const Replicas& unavailable, Instant now);
  Duration dead_after() const { return dead_after_; }

 private:
  Duration dead_after_;
  std::map<NodeId, Instant> since_;
};

}  // namespace highwater::balance
