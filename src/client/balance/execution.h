// Carries out a plan in batches: throttle, reassign, wait, remove the throttle, elect the preferred leaders. A batch
// starts only while no other reassignment runs, and takes only moves for which the disks have room at that time. The
// owner calls step() about twice a second, one call at a time.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "client/balance/running_moves.h"
#include "client/balance/throttles.h"

namespace highwater::balance {

struct Progress {
  std::size_t moves = 0;
  std::size_t moves_done = 0;
  std::int64_t bytes = 0;
  std::int64_t bytes_done = 0;
  std::size_t awaited = 0;  // reassignments of others
  Replicas unavailable;     // destinations that the plan waits for

  bool operator==(const Progress&) const = default;
};

// How much of each move has reached its destinations. A destination that does not respond counts as empty.
io::Task<std::map<PartitionName, std::int64_t>> bytes_arrived(admin::Client client, std::vector<Move> moves);

// Cordons the running brokers that the plan empties, so that neither new topics nor balancing fill them again.
io::Task<admin::Results<NodeId>> cordon_leaving_brokers(admin::Client client, const Plan& plan);

class Execution {
 public:
  // `throttle` is in bytes per second and broker. If a destination is unavailable for `dead_after`, the moves onto it
  // are cancelled and the plan ends with an error after the current batch.
  Execution(admin::Client client, const Plan& plan, std::int64_t throttle, Duration dead_after = default_dead_after);

  // Returns whether the plan is complete. After an error, running moves go on and keep their throttle.
  io::Task<admin::Result<bool>> step();
  // The current batch becomes the last.
  void stop_early() { remaining_.clear(); }
  const Progress& progress() const { return progress_; }

 private:
  using Assignments = std::map<PartitionName, Replicas>;

  io::Task<admin::Status> edit(ConfigEdits edits);
  io::Task<admin::Status> release();
  io::Task<admin::Result<Assignments>> read_assignments();
  bool has_arrived(const Move& move, const Assignments& assignments) const;
  io::Task<admin::Result<bool>> batch_has_arrived();
  io::Task<admin::Status> start_batch();
  io::Task<admin::Status> elect();
  io::Task<void> measure(const RunningMoves& running);
  io::Task<admin::Status> watch_destinations(const RunningMoves& running);
  io::Task<std::map<NodeId, std::int64_t>> measure_rooms();
  std::unexpected<admin::Error> dead_destination(NodeId broker, std::string_view consequence) const;

  admin::Client client_;
  std::int64_t throttle_;
  std::int32_t disk_percent_max_;
  Absences absences_;
  std::vector<Move> remaining_;
  std::vector<Move> batch_;
  std::set<PartitionName> cancelled_;  // of the batch
  admin::Status ending_;               // what the last step returns
  admin::Partitions elections_;
  // Read once and then kept current here, because brokers learn of our own edits with a delay.
  std::optional<ThrottleConfigs> configs_;
  std::optional<Instant> batch_ended_;
  Progress finished_;  // without the current batch
  Progress progress_;
};

}  // namespace highwater::balance
