// Remote segments as a source for replicas: to start a follower, and to repair a segment. One per core; implemented by
// engine/remote/copies. Every task ends in bounded time, and may be destroyed at any point.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/engine/log/storage/log_store.h"
#include "broker/machines/log/epochs.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"
#include "common/io/task.h"

namespace highwater::engine {

class RemoteGuard;

class RemoteCopies {
 public:
  struct HistoryQuery {
    // segment_end: on to the end of the remote segment, which an unclean election may have cut from the leader's log.
    enum class Until : std::uint8_t { end, segment_end };
    TopicPartition id;
    Offset log_start = 0;
    Offset end = 0;          // above log_start
    Epoch epoch = no_epoch;  // of the record before `end`
    Until until = Until::end;
  };
  virtual io::Task<Result<RemoteHistory>> read_history(HistoryQuery query) = 0;
  // Decides TieredLog::empty_snapshot() if it is unconfirmed. Fails if the store cannot tell at present.
  virtual io::Task<Result<void>> compare_empty_snapshot(TopicPartition id) = 0;

  struct Batches {
    Slice bytes;     // whole; empty if compaction has left none below `end`
    Offset end = 0;  // remote storage has the log's records up to there
  };
  // From the batch that holds `from`, in the log that has these epochs.
  virtual io::Task<Result<Batches>> read_batches(TopicPartition id, Offset from, log::EpochCache epochs) = 0;

  // Fails unless the store has the objects of the records in [from, end), in the log that has these epochs.
  struct Reliance {
    TopicPartition id;
    Offset from = 0;
    Offset end = 0;
    // Set if this broker is about to discard its own copy. Then it reads the content of what it has uploaded itself,
    // and accepts segments whose deletion may be under way, and gaps in which it has no records.
    std::optional<NodeId> discarded_by = std::nullopt;
  };
  virtual io::Task<Result<void>> check_objects(Reliance reliance, log::EpochCache epochs) = 0;
  // Null if nothing manages the uploads.
  virtual RemoteGuard* guard() const = 0;

  // What a new log begins with while its topic is being restored from the store.
  virtual std::optional<RemoteHistory> restored_history(const TopicPartition& /*id*/) const { return std::nullopt; }

 protected:
  ~RemoteCopies() = default;
};

}  // namespace highwater::engine
