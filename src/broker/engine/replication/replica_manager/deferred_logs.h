// The logs of one core that a start leaves closed, because the manifest of their directory has them as they are. Each
// is opened when a request needs it, the others in the background. Opening is the same as at any start, so a log is
// checked before it leads, follows, or takes or serves a record. Reasons: docs/dev/decisions/0027-lazy-opening.md.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/replica_manager/replica_opener.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/wait_group.h"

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
  bool has_any() const { return has_any_ || !last_held_.empty(); }
  // Begins to open the log. Returns whether a request has to wait for that.
  bool demand(const TopicPartition& id);
  // Runs `work` when the opening of these logs has ended, or after a few seconds. A log that is not open then gives
  // NOT_LEADER_OR_FOLLOWER, so clients try again.
  void when_opened(std::vector<TopicPartition> ids, Work work);
  // The same for appends, which keep their order: `work` also waits for earlier work of this kind on one of the `ids`.
  void when_opened_in_order(std::vector<TopicPartition> ids, Instant deadline, Work work);
  // Whether such work waits for the partition. A later append must then wait too.
  bool holds(const TopicPartition& id) const { return last_held_.contains(id); }

  // The result that the open log would give, if the manifest has it: the end offset of a sole replica that leads.
  std::optional<OffsetResult> find_offset(const OffsetQuery& query) const;

 private:
  struct Held {
    std::vector<TopicPartition> ids;
    Instant deadline;
    Work work;
    std::vector<std::shared_ptr<io::WaitGroup>> earlier = {};
    std::shared_ptr<io::WaitGroup> pending = std::make_shared<io::WaitGroup>();  // until `work` has run
  };
  bool may_wait(const HostedPartition& hosted) const;
  bool is_being_opened(const TopicPartition& id) const;
  io::Task<void> run_held(Held held);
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
  // Held::pending of the last append that waits, for each of its partitions.
  absl::flat_hash_map<TopicPartition, std::shared_ptr<io::WaitGroup>, TopicPartitionHash> last_held_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
