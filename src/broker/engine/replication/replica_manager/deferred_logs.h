// The logs of one core that a start leaves closed, because the manifest of their directory has them as they are. Each
// is opened when a request needs it, the others in the background. Opening is the same as at any start, so a log is
// checked before it leads, follows, or takes or serves a record. Reasons: docs/decisions/0027-lazy-opening.md.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/replica_manager/replica_opener.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class DeferredLogs {
 public:
  using Work = std::move_only_function<void()>;

  DeferredLogs(io::Reactor& reactor, Logger logger, NodeId self, HostedPartitions& partitions,
               const LogDirHealth& health, ReplicaOpener& opener);

  // For a newly assigned replica that has claimed its folders. Returns false if its log must be opened now.
  bool defer(HostedPartition& hosted);
  // Opens the log if its new assignment or settings do not let it wait.
  void on_changed(HostedPartition& hosted);
  // Begins to open all of them, a few at a time.
  void open_in_background();
  // From now on, no request and no background work opens a log.
  void stop() { is_stopped_ = true; }

  // False only if no request has to wait, now or later.
  bool has_any() const { return has_any_ || !held_.empty(); }
  // Begins to open the log. Returns whether a request has to wait for that.
  bool demand(const TopicPartition& id);
  // Runs `work` when the opening of these logs has ended, with or without success.
  void when_opened(std::vector<TopicPartition> ids, Work work);
  // The same for appends, which keep their order: `work` also waits for the earlier work of this kind.
  void when_opened_in_order(std::vector<TopicPartition> ids, Work work);
  // Whether such work waits for the partition. A later append must then wait too.
  bool holds(const TopicPartition& id) const { return held_counts_.contains(id); }

  // The result that the open log would give, if the manifest has it: the end offset of a sole replica that leads.
  std::optional<OffsetResult> find_offset(const OffsetQuery& query) const;

 private:
  struct Held {
    std::vector<TopicPartition> ids;
    Work work;
  };
  bool may_wait(const HostedPartition& hosted) const;
  io::Task<void> wait_until_opened(std::vector<TopicPartition> ids);
  io::Task<void> run_when_opened(std::vector<TopicPartition> ids, Work work);
  io::Task<void> run_held();
  io::Task<void> open_all();

  io::Reactor& reactor_;
  Logger logger_;
  NodeId self_;
  HostedPartitions& partitions_;
  const LogDirHealth& health_;
  ReplicaOpener& opener_;
  std::deque<TopicPartition> queue_;  // for the background; some may be open or removed by now
  bool has_any_ = false;              // true while a replica has HostedPartition::closed
  bool is_stopped_ = false;
  std::deque<Held> held_;  // run_held() runs while there are any
  absl::flat_hash_map<TopicPartition, std::size_t, TopicPartitionHash> held_counts_;  // of the ids in held_
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
