// Notes when each compacted replica of one core was last in the ISR, in memory and in the file `highwater-in-sync` of
// its folder (docs/dev/formats/log.md). After a restart or a change of leader, that shows that the replica cannot have
// missed a tombstone (catch_up.h). A note states a fact about the partition's history, so an old one is still true, and
// a lost one only costs a copy of the log. Owned by the Fetcher.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/engine/replication/fetcher/catch_up.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

struct HostedPartition;

// At `complete.time`, no record at or above `end` was committed.
struct InSyncPoint {
  Offset end = 0;
  Epoch last_epoch = no_epoch;  // of the record before `end`
  Completeness complete;

  std::string text() const;
  static std::optional<InSyncPoint> parse(std::string_view text);
};

class InSyncPoints {
 public:
  InSyncPoints(io::Reactor& reactor, ReplicaManager& host, const metadata::ImageHandle& image, NodeId self)
      : reactor_(reactor), host_(host), image_(image), self_(self) {}

  // This broker is registered.
  void begin(BrokerEpoch epoch);
  void stop() { tasks_.reset(); }
  // The newest point that the log still reaches.
  io::Task<std::optional<Completeness>> find(TopicPartition id);

 private:
  struct Notes {
    std::optional<InSyncPoint> pending;  // until its records are committed, so that no election removes them
    std::optional<InSyncPoint> newest;
    std::optional<InSyncPoint> stored;
    Instant next_write;  // after a failure
  };
  io::Task<void> run();
  bool is_in_sync(const HostedPartition& hosted) const;
  // Returns whether the file is due.
  bool note(const Partition& partition);
  io::Task<void> store(TopicPartition id);

  io::Reactor& reactor_;
  ReplicaManager& host_;
  const metadata::ImageHandle& image_;
  NodeId self_;
  BrokerEpoch broker_epoch_ = -1;
  std::map<TopicPartition, Notes> notes_;
  std::optional<io::TaskGroup> tasks_;
};

}  // namespace highwater::engine
