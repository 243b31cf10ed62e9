// Decides when the active controller balances, and what it moves next. Each batch comes from a fresh plan, and all
// that a successor needs is in the metadata log: the reassignments and the marks of their throttle. So one object
// serves one term, and a new controller only starts its timers anew.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/machines/auto_balance/settings.h"
#include "common/machines/balance/disk_report.h"
#include "common/machines/balance/throttle.h"

namespace highwater::balance {

// The controller's state at one moment.
struct Snapshot {
  metadata::ImageHandle image;
  std::vector<PartitionName> reassigning;
  AutoSettings settings;
  Instant now;
};

struct Batch {
  std::vector<Move> moves;
  std::vector<PartitionName> elections;
  std::vector<PartitionName> cancellations;
  std::string cancellation_cause;  // of the first
  std::int64_t throttle = 0;
  std::size_t moves_left = 0;         // of the plan, after this batch
  std::vector<std::string> warnings;  // those that the previous plan did not have

  bool is_empty() const { return moves.empty() && elections.empty() && cancellations.empty(); }
};

class AutoBalancer {
 public:
  enum class Step : std::uint8_t {
    wait,
    release,  // the marked throttles, whoever set them; also while automatic balancing is off
    survey,   // ask the brokers for their logs, then call decide()
  };

  // About once a second. Its cost does not depend on the number of partitions at rest.
  Step look(const Snapshot& snapshot);
  // Plans the whole cluster, which is too long for an event loop.
  Batch decide(const Snapshot& snapshot, DiskReports reports);
  // The controller has written the batch.
  void on_started(const Batch& batch);

 private:
  struct BrokerState {
    bool is_up = false;
    bool is_cordoned = false;
    bool is_dead = false;
    Instant since;                // of is_up
    std::size_t directories = 0;  // that are online
  };
  struct Assignment {
    Replicas replicas;
    Instant held_until;
  };
  struct Copying {
    std::size_t moves = 0;
    std::int64_t bytes = 0;
    Instant since;
  };

  void follow_brokers(const Snapshot& snapshot);
  void follow_offline_replicas(const Snapshot& snapshot);
  Partition partition_of(const Snapshot& snapshot, PartitionName name, const metadata::PartitionImage& image) const;
  Cluster cluster_of(const Snapshot& snapshot);
  void warn(std::vector<std::string> warnings, Batch& batch);
  void cancel_moves_onto_dead_brokers(const Snapshot& snapshot, Batch& batch);
  void plan_batch(const Snapshot& snapshot, const DiskReports& reports, Batch& batch);
  void cancel_if_stalled(const Snapshot& snapshot, const DiskReports& reports, Batch& batch);

  std::map<NodeId, BrokerState> brokers_;
  // As last planned or seen. An assignment that differs from this was made manually.
  std::map<std::string, std::vector<Assignment>> assignments_;
  // Replicas that have been offline, on a running broker, in every survey since then.
  std::map<PartitionName, std::map<NodeId, Instant>> offline_since_;
  std::map<NodeId, Instant> avoided_until_;
  DiskReports earlier_;
  Instant next_survey_ = Instant::never();
  Instant paused_until_;  // after manual reassignments
  Configs idle_marks_;    // manual ones, while no reassignment runs
  Instant idle_marks_since_;
  std::optional<Copying> copying_;
  std::vector<std::string> warnings_;
};

}  // namespace highwater::balance
