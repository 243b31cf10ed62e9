// Fetches for every partition of one core that follows: one LeaderLoop for each node that leads some of them. The
// partitions themselves say whom they follow, so that a partition has at most one loop, and nothing of an older epoch
// gets into a log. One per core, used on that core only; it outlives no partition host.
// Kafka: ReplicaFetcherManager.
#pragma once

#include <map>
#include <memory>

#include "broker/engine/replication/fetcher/leader_loop.h"
#include "broker/engine/replication/fetcher/options.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/log.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class Fetcher final : private FollowingListener {
 public:
  struct Deps {
    Cores& cores;
    CoreIndex self;
    ReplicaManager& host;                // of this core; no partition is assigned yet
    const metadata::ImageHandle& image;  // the newest of this core: where leaders listen
    Logger logger;
    CompactionChanges* compaction_changes = nullptr;  // used on core 0; null without a metadata log
  };
  Fetcher(Deps deps, FetcherOptions options);
  ~Fetcher();
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // This broker is registered. The epoch tells leaders one life of it from the other (KIP-903); before the first one
  // nothing is fetched.
  void begin(BrokerEpoch epoch);
  // Nothing is fetched any more.
  void stop();

  const FetcherCounters& counters() const { return shared_.counters; }

 private:
  void on_following(Partition& partition) override;

  FetcherShared shared_;
  std::map<NodeId, std::unique_ptr<LeaderLoop>> loops_;  // by leader
};

}  // namespace highwater::engine
