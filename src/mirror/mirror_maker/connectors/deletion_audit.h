// Finds a key that the copy of a compacted partition still has, although the source has no record of it: the copy has
// missed its tombstone. It reads both partitions beside the task's own work.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "mirror/mirror_maker/connectors/tasks.h"

namespace highwater::connect::mirror_maker {

// The settings of a compacted original.
struct Compaction {
  std::int64_t tombstone_ms = 0;   // delete.retention.ms
  bool has_retention = false;      // cleanup.policy includes delete
  std::int64_t retention_ms = -1;  // -1: no limit
  bool has_size_limit = false;

  bool operator==(const Compaction&) const = default;
};

class DeletionAudit {
 public:
  struct Subject {
    kafka::Partition original, copy;
    Compaction compaction;
    std::int64_t position = 0;  // of the task, in the original
    std::int64_t from = 0;      // in the copy
  };
  enum class Progress : std::uint8_t { waiting, busy, done };

  // `clusters` outlives the object.
  static TaskResult<DeletionAudit> open(const Config& config, KafkaSourceContext& context,
                                        mirroring::Clusters& clusters, Subject subject);

  // Reads what has arrived. After `waiting`, the task's poll is woken.
  TaskResult<Progress> advance();
  // The audit waits until the task has stored this position, so that the copy has all records before it.
  std::optional<std::int64_t> awaited_position() const { return awaited_; }
  void on_stored(std::int64_t position);

  // Once it is done: the first such record of the copy, and up to where the copy was read.
  std::optional<std::int64_t> stale_offset() const { return stale_offset_; }
  std::int64_t copy_end() const { return copy_.end; }

 private:
  // A pass collects the source's keys, then the copy's others, and drops those that either side has got since.
  enum class Step : std::uint8_t { source, copy, source_rest, copy_rest };

  struct Log {
    Side side;
    kafka::Admin* admin;
    kafka::Partition partition;
    kafka::Consumer consumer;
    std::int64_t start = 0, end = 0;

    TaskResult<std::int64_t> offset_at(std::int64_t timestamp) const;
  };

  DeletionAudit(Log source, Log copy, Subject subject);
  TaskResult<> begin_step(Log& log);
  void take(const kafka::Received& record);
  void take_from_copy(std::uint64_t key, const kafka::Received& record);
  void sort_keys();
  void narrow();
  // Returns whether the audit is done.
  TaskResult<bool> end_step();

  Log source_, copy_;
  Subject subject_;
  std::optional<std::int64_t> awaited_;
  Step step_ = Step::source;
  bool has_begun_ = false;
  // A pass looks at the keys with these hashes, so that its memory is bounded.
  std::uint64_t lowest_ = 0, highest_ = UINT64_MAX;
  std::vector<std::uint64_t> keys_;                           // of the source
  std::unordered_map<std::uint64_t, std::int64_t> suspects_;  // with their last offsets in the copy
  bool has_records_ = false;                                  // on the source
  std::int64_t expired_ms_ = INT64_MIN;                       // the source's retention may have removed these
  std::optional<std::int64_t> stale_offset_;
};

// Whether compaction has removed records in [from, to). Markers and aborted records do not count. Blocks.
TaskResult<bool> was_compacted(kafka::Admin& source, const kafka::Partition& partition, std::int64_t from,
                               std::int64_t to);

}  // namespace highwater::connect::mirror_maker
