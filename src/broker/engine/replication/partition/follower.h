// The follower state of a partition, and the values it exchanges with engine/replication/fetcher. Kafka:
// ReplicaFetcherThread.processPartitionData.
#pragma once

#include <memory>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/io/future.h"

namespace highwater::engine {

// The offsets to send in the next fetch request.
struct FetchPosition {
  Offset offset = 0;            // the end of the log
  Epoch last_epoch = no_epoch;  // of the record before
  Offset log_start = 0;
};

// The leader's fetch response for one partition, without the records.
struct LeaderResponse {
  NodeId leader = no_node;
  Epoch leader_epoch = no_epoch;  // as sent in the request
  Offset fetched_from = 0;
  Offset high_watermark = 0;
  Offset log_start = 0;
};

struct CopyOutcome {
  enum class Kind : std::uint8_t {
    copied,    // possibly zero bytes
    outdated,  // the leader or the log end changed since the request
    not_now,   // the log is being repaired, or the disk is full
    corrupt,   // the batches are invalid
    // The leader's first batch starts at `first`, before the end of this log, and the leader has deleted all that this
    // log holds. The log must restart at `first`.
    begins_before,
  };
  Kind kind = Kind::copied;
  std::size_t bytes = 0;
  Offset first = no_offset;
};

// Collects the partitions whose committed end has moved, or never will; see Partition::watch_commit().
struct CommitWatch {
  std::vector<TopicPartition> changed;
  io::Promise<io::Done> waker;  // completed with each, if it is pending
};

struct Following {
  struct Waiter {
    Offset end;  // no_offset: it waits for the checkpoint of the log start
    io::Promise<io::Done> promise;
  };

  NodeId leader = no_node;  // no_node: this replica leads, or nobody does
  Epoch epoch = no_epoch;
  bool has_response = false;  // in this epoch
  // The latest values received in this epoch.
  Offset leaders_high_watermark = 0;
  Offset leaders_log_start = 0;
  bool start_moves = false;       // a new start offset is being checkpointed; a truncation waits for it
  Offset refused_at = no_offset;  // the log end when the disk last refused a write
  bool must_back_off = false;
  std::vector<Waiter> waiters;
  std::shared_ptr<CommitWatch> watch;
  Offset watched_end = no_offset;  // the committed end when the watch began
};

}  // namespace highwater::engine
