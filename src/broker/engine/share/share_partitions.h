// The entry point to all share partitions of this node; one per core. Splits a request among the cores that own its
// partitions: outcome i belongs to part i. A fetch visits those cores in turn, because what one acquires counts against
// the limits of the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/replication/replica_manager/deadlines.h"
#include "broker/engine/replication/replica_manager/replica_faults.h"
#include "broker/engine/routing/cores.h"
#include "broker/engine/share/requests.h"
#include "common/foundation/base/log.h"
#include "common/io/memory_pool.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class DeadLetterTopics;
class PartitionRouter;
class ReplicaManager;
class ShareLeader;
class ShareNode;
class SharePersister;

struct ShareFetchOptions {
  ShareBudget budget;
  std::size_t min_bytes = 1;
  Instant deadline;
  io::MemoryPool::Lease* reservation = nullptr;  // as in ReadOptions
};

class SharePartitions {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    std::shared_ptr<ShareNode> node;
    const metadata::ImageHandle& image;
    ReplicaManager& replicas;
    PartitionRouter& partitions;
    SharePersister& persister;
    DeadLetterTopics& dead_letter_topics;
    Logger logger;
  };
  explicit SharePartitions(Deps deps);
  ~SharePartitions();
  SharePartitions(const SharePartitions&) = delete;
  SharePartitions& operator=(const SharePartitions&) = delete;

  ShareNode& node() const { return *deps_.node; }
  ShareLeader& leader() const { return *leader_; }
  // The core that owns all of these partitions, if there is one.
  std::optional<CoreIndex> owner_of_all(const std::vector<TopicPartition>& parts) const;

  // Returns when records were acquired, when a partition fails while it waits, or at the deadline.
  io::Task<std::vector<ShareFetchOutcome>> fetch(ShareCaller caller, std::vector<TopicPartition> parts,
                                                 ShareFetchOptions options);
  // Applied before any later call of this core. Completes when each part is durable or has failed.
  io::Future<std::vector<ShareError>> acknowledge(const ShareCaller& caller, std::vector<ShareAcks> parts);
  // The partitions of all cores for which a group's dead letters cannot be written.
  io::Task<std::vector<Faults::Replica>> find_stuck_dead_letters();

 private:
  class Wait;
  // The parts of a request that go to one core.
  struct CoreParts {
    CoreIndex core = 0;
    std::vector<std::size_t> indexes = {};
    std::vector<TopicPartition> partitions = {};
  };
  struct Fetch;

  std::vector<CoreParts> split(const Fetch& fetch) const;
  io::Task<void> acquire(Fetch& fetch, ShareBudget budget);
  io::Task<void> acquire_reserved(Fetch& fetch, ShareBudget budget, io::MemoryPool::Lease& reservation);
  io::Task<void> wait_for_min_bytes(Fetch& fetch, const ShareFetchOptions& options);
  io::Future<std::vector<ShareError>> acknowledge_on(CoreIndex core, const ShareCaller& caller,
                                                     std::vector<ShareAcks> parts);
  io::Task<void> gather(std::vector<CoreIndex> owners, std::map<CoreIndex, io::Future<std::vector<ShareError>>> calls,
                        io::Promise<std::vector<ShareError>> promise);
  std::vector<Faults::Replica> stuck_on_this_core() const;
  void wake(std::uint64_t wait);

  Deps deps_;
  io::Reactor& reactor_;
  std::unique_ptr<ShareLeader> leader_;
  Deadlines deadlines_;
  std::map<std::uint64_t, Wait*> waits_;
  std::uint64_t last_wait_ = 0;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
